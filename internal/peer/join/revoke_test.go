package join_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/sys/statedir"
)

func TestSecretID(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		invitation := w.found("a")
		client := must(w.peers["a"].InviteClientWith(t.Context(), conch.ClientInvite{Name: "billing", Rights: []string{"see"}}, by()))
		other := must(w.peers["a"].InviteClient(t.Context(), "other", by()))
		pem := func(text string) string { return string(must(credential.Parse(text)).PEM()) }
		list := must(w.peers["a"].Invitations(t.Context()))
		for text, want := range map[string]string{
			invitation: list[0].ID,
			other:      list[2].ID,
			"> sudo conch join " + invitation[:50] + "\n> " + invitation[50:]: list[0].ID,
			"CONCH_CREDENTIAL='" + client + "'\n":                             list[1].ID,
			pem(client):                                                       list[1].ID,
			invitation[:90]:                                                   "truncated",
			client[:200]:                                                      "truncated",
			pem(client)[:200]:                                                 "damaged",
			invitation + " " + client:                                         "several",
			client + " " + other:                                              "several",
			pem(client) + pem(other):                                          "several",
			"billing":                                                         "no invitation or credential",
		} {
			id, err := conch.SecretID(text)
			if id != want && (err == nil || !strings.Contains(err.Error(), want)) {
				t.Errorf("got %q and %v, want %s", id, err, want)
			}
		}
	})
}

// The machines join in one version, in which no reusable invitation changes.
func TestAuditLogNamesEachMachinesInvitation(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		dir := t.TempDir()
		used := map[string]string{"b": must(w.Init(t.Context(), conch.Config{Name: "a", Dir: dir}))}
		w.wantMember("a", dir)
		used["c"], used["d"] = w.invite("a", conch.Invite{Reusable: true}), w.invite("a", conch.Invite{Reusable: true})
		var joins sync.WaitGroup
		for name, invitation := range used {
			joins.Go(func() { must(w.try(conch.Config{Name: name, Invitation: invitation})) })
		}
		joins.Wait()
		w.stop("d")
		w.Wipe("d")
		w.start(used["b"], "d")
		log := string(must(os.ReadFile(filepath.Join(dir, audit.File))))
		for name := range used {
			for owner, invitation := range used {
				want := owner == name || name == "d" && owner == "b"
				if entry := name + " uses the invitation " + must(conch.SecretID(invitation)); strings.Contains(log, entry) != want {
					t.Errorf("want %v for %q in:\n%s", want, entry, log)
				}
			}
		}
	})
}

func TestRevocationNamesUnawareMembers(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		a := w.peers["a"]
		ids := []string{must(conch.SecretID(must(a.InviteClient(t.Context(), "billing", by())))), must(conch.SecretID(must(a.InviteClient(t.Context(), "billing", by()))))}
		kept := must(a.InviteClient(t.Context(), "kept", by()))
		w.stop("c")
		r := must(a.RevokeAndConfirm(t.Context(), "billing", by()))
		if !slices.Equal(r.Unaware, []string{"c"}) || !slices.Equal(r.Credentials, ids) || r.Version != w.config("b").Version || r.NewCA || r.CAExposed {
			t.Errorf("got %+v", r)
		}
		r = must(a.RevokeAll(t.Context(), by()))
		if !slices.Equal(r.Unaware, []string{"c"}) || !slices.Equal(r.Credentials, []string{must(conch.SecretID(kept))}) || !r.NewCA {
			t.Errorf("got %+v", r)
		}
		w.stop("a") // It has made the key.
		w.start("", "c")
		await(t, "the new CA", func() bool { return env.Open(w.peers["c"]).Member.Info().CA == w.config("b").CA })
		lock(t, w.peers["c"])
	})
}

func TestRevokedFoundingFileExposesTheCA(t *testing.T) {
	for name, asGiven := range map[string]func(string) string{
		"itself": func(text string) string { return text },
		"its ID": func(text string) string { return must(conch.SecretID(text)) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				file := soloFile("a.invalid")
				must(0, w.bootSolo(file, machine{name: "a"}))
				a := w.peers["a"]
				for _, text := range []string{w.invite("a", conch.Invite{Reusable: true}), file} {
					if r := must(a.RevokeAndConfirm(t.Context(), asGiven(text), by())); r.CAExposed != (text == file) || len(r.Invitations) != 1 {
						t.Errorf("got %+v", r)
					}
				}
				for _, exposed := range []bool{true, false} {
					err := a.Revoke(t.Context(), file, by())
					if !errors.Is(err, conch.ErrRefusedChange) || strings.Contains(err.Error(), "--revoke-all") != exposed || invite.Looks(err.Error()) {
						t.Errorf("the CA is exposed: %v, and a second revocation says: %v", exposed, err)
					}
					must(a.RevokeAll(t.Context(), by()))
				}
			})
		})
	}
}

// The member has stored the version that removes it, whose CA it never gets, and has stopped before it noted that.
func TestCompromisedMemberIsNotDamaged(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.three()
		cfg := conch.Config{Name: "d", Dir: t.TempDir(), Invitation: w.invite("a", conch.Invite{})}
		_ = must(w.try(cfg)).Close()
		before := keysIn(cfg.Dir)
		must(w.peers["a"].Remove(t.Context(), conch.Removal{Name: "d", Compromised: true}, by()))
		record := must(state.Inspect(cfg.Dir)).Record
		record.Configuration = w.config("a")
		must(0, os.Remove(filepath.Join(cfg.Dir, state.File)))
		must(0, state.Enter(cfg.Dir, "d", record, time.Now()))
		if d, _, err := join.Examine(cfg.Dir); err != nil || d.State != statedir.Member {
			t.Fatalf("got %+v, %v", d, err)
		}

		d := must(w.try(cfg))
		wantRemoved(t, d)
		w.stop("d")
		must(0, os.WriteFile(filepath.Join(cfg.Dir, join.File), before, 0o600))
		host := env.Open(d).Env.Host
		host.Disk = join.Directory(cfg.Dir)
		must(0, join.NoteRemoval(t.Context(), host, join.Options{Logger: slog.New(slog.DiscardHandler)}, must(invite.Parse(cfg.Invitation))))
		if d := must(statedir.Inspect(cfg.Dir)); d.State != statedir.Removed {
			t.Errorf("conch join finds %+v", d)
		}
	})
}
