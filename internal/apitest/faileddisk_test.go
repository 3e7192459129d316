package apitest

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

// Without any write, clients learn of the read-only disks of a voter and a spare, and of their recovery.
func TestIdleDisksFailAndRecover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.NewInvited(t, 4)
		<-time.After(time.Minute)
		for _, fault := range []virtual.DiskFault{virtual.ReadOnly, virtual.NoFault} {
			env.Open(c).SetDiskFault("c", fault)
			env.Open(c).SetDiskFault("d", fault)
			<-time.After(12 * time.Second)
			for name, affected := range map[string]bool{"a": false, "c": true, "d": true} {
				s, err := c.Client(name).Status(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				fails := fault != virtual.NoFault
				named := slices.ContainsFunc(s.Health.Voters, func(v view.Voter) bool { return v.Failing })
				if named != fails || s.Store.Failing != (fails && affected) {
					t.Errorf("fault %q: %s reports %+v and %+v", fault, name, s.Store, s.Health)
				}
				if stop := s.CanStop(); !s.Health.Ready || stop.Safe != (!fails || affected) {
					t.Errorf("fault %q: %s is %s, and says %+v", fault, name, s.Health, stop)
				}
			}
		}
	})
}

// The invitation makes each member announce its presence, and then pause.
func TestFailedDiskIsAnnouncedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.NewInvited(t, 3)
		<-time.After(time.Minute)
		if _, err := c.Peer("a").InviteClient(t.Context(), "billing", conch.Request{By: "test"}); err != nil {
			t.Fatal(err)
		}
		env.Open(c).SetFull("c", true)
		if err := c.Peer("a").SetNote(t.Context(), "x", 0, []byte("note"), conch.Request{By: "test", Reason: "a write"}); err != nil {
			t.Fatal(err)
		}
		<-time.After(20 * time.Millisecond)
		if s, err := c.Client("a").Status(t.Context()); err != nil || s.CanStop().Safe {
			t.Errorf("a counts on c: %+v, %v", s.Health, err)
		}
	})
}

// The kinds of warning cross the links between the peers, and reach a client.
func TestAllWarningsAboutADiskAreOneProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := conchtest.NewInvited(t, 3)
		<-time.After(time.Minute)
		env.Open(c).SetDiskFault("c", virtual.ReadOnly)
		for name, own := range map[string]view.ProblemKind{"a": "", "c": view.ProblemDiskFailing} {
			<-time.After(time.Minute)
			s, statusErr := c.Client(name).Status(t.Context())
			v, lookErr := c.Client(name).Look(t.Context(), "")
			if err := errors.Join(statusErr, lookErr); err != nil {
				t.Fatal(err)
			}
			got := s.Problems(&v)
			if len(got) != 2 || got[0].ID() != "disk_failing c" || got[1].ID() != got[0].ID() || s.Store.WarningKind != own {
				t.Errorf("%s reports %+v, and of its own store %+v", name, got, s.Store)
			}
		}
	})
}
