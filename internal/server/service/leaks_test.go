package service_test

import (
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

// leak is a cluster at work, whose operator follows a row of the table in docs/repair/peers.md.
type leak struct {
	*pinned
	operator     *conch.Peer
	local        *conch.Hold // of a job on a member
	remote       *conch.Hold // of a remote client
	remoteSecret string
}

func newLeak(t *testing.T) *leak {
	l := &leak{pinned: newPinned(t).start("a", "b", "c")}
	l.operator, l.remoteSecret = l.peers["a"], l.invite("worker")
	l.local = sure(l.peers["b"].Mutex("local").Lock(t.Context()))(t)
	l.remote = sure(l.client(client.Config{Credential: l.remoteSecret}).Mutex("remote").Lock(t.Context()))(t)
	return l
}

// joins reports whether an invitation admits a new machine.
func (l *leak) joins(name, invitation string) bool {
	ctx, cancel := context.WithTimeout(l.t.Context(), 4*pinnedTTL)
	defer cancel()
	peer, err := l.world.Join(ctx, conch.Config{Name: name, Advertise: virtual.Addr(name), Invitation: invitation})
	if err == nil {
		l.t.Cleanup(func() { _ = peer.Close() })
	}
	return err == nil
}

// poses reports whether the first CA's key lets a server pass for the cluster, to a client or to a new
// machine that is invited now.
func (l *leak) poses() bool {
	t := l.t
	ca := sure(certs.AuthorityOf(l.file.Authority()))(t)
	cert := sure(ca.Certify(certs.NewKey(), certs.Identity{Kind: certs.Peer, Name: "a"}, []string{"conch"}, time.Now(), ca.Until()))(t)
	config := sure(sure(credential.Parse(l.invite("probe")))(t).TLS())(t)
	invitation := sure(invite.Parse(sure(l.operator.Invite(t.Context(), conch.Invite{}, tester()))(t)))(t)
	return config.VerifyPeerCertificate(cert.Certificate, nil) == nil || invitation.CA == l.file.CA
}

func (l *leak) want(holds bool, what string) {
	l.t.Helper()
	if !holds {
		l.t.Fatal("it is not true that " + what)
	}
}

func leakedInvitation(l *leak) {
	t := l.t
	leaked := sure(l.operator.Invite(t.Context(), conch.Invite{Reusable: true}, tester()))(t)
	l.want(l.joins("d", leaked), "the invitation admits a machine at first")
	r := sure(l.operator.RevokeAndConfirm(t.Context(), leaked, tester()))(t)
	l.want(!r.CAExposed && len(r.Unaware) == 0, "the revocation leaves nothing to do")
	l.want(!l.joins("e", leaked), "the invitation is refused")
	l.want(l.joins("f", l.file.Encode()), "other invitations still work")
}

// The machine that has used the invitation is no member any more, but has left a credential behind.
func usedInvitation(l *leak) {
	t := l.t
	leaked := sure(l.operator.Invite(t.Context(), conch.Invite{Reusable: true}, tester()))(t)
	stranger := sure(l.world.Join(t.Context(), conch.Config{Name: "d", Advertise: virtual.Addr("d"), Invitation: leaked}))(t)
	time.Sleep(pinnedTTL) // It connects to the voters.
	made := sure(stranger.InviteClientWith(t.Context(), conch.ClientInvite{Name: "extra"}, tester()))(t)
	sure(l.operator.Remove(t.Context(), conch.Removal{Name: "d"}, tester()))(t)
	_ = stranger.Close()
	sure(l.operator.RevokeAll(t.Context(), tester()))(t)
	refusedAtOnce(t, l.client(client.Config{Credential: made, Addr: "b.invalid:7420"}), "replaced its CA")
}

func leakedCredential(l *leak) {
	t := l.t
	leaked := sure(l.operator.InviteClientWith(t.Context(), conch.ClientInvite{Name: "worker", Rights: []string{"take"}}, tester()))(t)
	hold := sure(l.client(client.Config{Credential: leaked}).Mutex("taken").Lock(t.Context()))(t)
	reserved := l.client(client.Config{Credential: leaked}).Mutex("reserved").Reservation("thief")
	l.want(reserved.Acquire(t.Context(), time.Hour) == nil, "the credential reserves a lock at first")
	sure(l.operator.RevokeAndConfirm(t.Context(), leaked, tester()))(t)
	for name := range l.peers {
		refusedAtOnce(t, l.client(client.Config{Credential: leaked, Addr: name + ".invalid:7420"}), "revoked")
	}
	sure(l.client(client.Config{Credential: l.invite("worker")}).Mutex("taken").Lock(t.Context()))(t)
	l.want(hold.Context().Err() != nil, "the hold of the leaked credential has ended")
	l.want(errors.Is(reserved.Renew(t.Context(), time.Hour), client.ErrDenied), "its reservation cannot be renewed")
	_, err := l.operator.Mutex("reserved").TryLock(t.Context())
	l.want(errors.Is(err, conch.ErrTaken), "its reservation stays")
}

func leakedFoundingFile(l *leak) {
	t := l.t
	l.want(l.joins("d", l.file.Encode()) && l.poses(), "the file works at first")
	r := sure(l.operator.RevokeAll(t.Context(), tester()))(t)
	l.want(r.NewCA && len(r.Unaware) == 0, "all members have the new CA")
	l.want(!l.joins("e", l.file.Encode()) && !l.poses(), "the file is useless")
	l.want(len(sure(l.operator.Voters(t.Context()))(t).Members) == 4, "all machines are still members")
	l.want(l.joins("f", sure(l.peers["c"].Invite(t.Context(), conch.Invite{Reusable: true}, tester()))(t)), "a new invitation works")
	l.stops["c"]()
	l.start("c") // Its automation still has the file.
	sure(l.peers["c"].Mutex("restarted").Lock(t.Context()))(t)
}

func leakedDisk(l *leak) {
	t := l.t
	useCopy := l.world.Snapshot("c")
	l.want(l.poses(), "the disk has the CA's key at first")
	sure(l.operator.Remove(t.Context(), conch.Removal{Name: "c", Compromised: true}, tester()))(t)
	l.stops["c"]()
	useCopy()
	copied := sure(l.world.Join(t.Context(), conch.Config{Name: "c"}))(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := copied.Mutex("taken").Lock(ctx)
	l.want(err != nil && errors.Is(copied.Err(), conch.ErrRemoved) && !l.poses(), "the copy is useless")
	_ = copied.Close()
	l.world.Wipe("c")
	l.want(l.joins("c", sure(l.operator.Invite(t.Context(), conch.Invite{}, tester()))(t)), "the machine can join again")
}

// leakTable returns the rows of the table in docs/repair/peers.md, without its head.
func leakTable(t *testing.T) []string {
	_, section, _ := strings.Cut(string(sure(os.ReadFile("../../../docs/repair/peers.md"))(t)), "## When a secret leaks")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := regexp.MustCompile(`(?m)^\|.*`).FindAllString(section, -1)
	return rows[min(2, len(rows)):]
}

func TestLeakProcedures(t *testing.T) {
	type procedure struct {
		leaked, command string
		follow          func(*leak)
		clientsGoOn     bool
	}
	procedures := []procedure{
		{"an invitation", "conch invite --revoke-all", usedInvitation, false},
		{"an invitation that no stranger has used", "conch invite --revoke -", leakedInvitation, true},
		{"a credential", "conch invite --revoke -", leakedCredential, true},
		{"the founding file", "conch invite --revoke-all", leakedFoundingFile, false},
		{"a member", "conch remove --compromised", leakedDisk, false},
	}
	if rows := leakTable(t); !slices.EqualFunc(rows, procedures, func(row string, p procedure) bool {
		return strings.HasPrefix(row, "| "+p.leaked) && strings.Contains(row, p.command)
	}) {
		t.Errorf("the manual has other procedures:\n%s", strings.Join(rows, "\n"))
	}
	for _, p := range procedures {
		t.Run(p.leaked, func(t *testing.T) {
			longtest.Skip(t)
			synctest.Test(t, func(t *testing.T) {
				l := newLeak(t)
				p.follow(l)
				time.Sleep(3 * pinnedTTL) // A hold that is not renewed ends meanwhile.
				l.want(l.local.Context().Err() == nil, "the job on a member goes on")
				l.want(l.remote.Context().Err() == nil == p.clientsGoOn, "the remote client keeps its lock unless the CA is replaced")
				if !p.clientsGoOn {
					refusedAtOnce(t, l.client(client.Config{Credential: l.remoteSecret, Addr: "b.invalid:7420"}), "replaced its CA")
					sure(l.client(client.Config{Credential: l.invite("worker")}).Mutex("remote").Lock(t.Context()))(t)
				}
			})
		})
	}
}
