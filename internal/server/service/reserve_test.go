package service

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
)

// initialized returns the only peer of a cluster from Init. Its audit log is in dir.
func initialized(t *testing.T, dir string) *conch.Peer {
	t.Helper()
	world, cfg := virtual.NewWorld(), conch.Config{Name: "a", Advertise: virtual.Addr("a"), Dir: dir}
	if _, err := world.Init(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	peer, err := world.Join(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = peer.Close() })
	return peer
}

const (
	secretOwner = reservation.SecretPrefix + "17"
	asTheOwner  = `"lock": "x", "owner": "` + secretOwner + `", `
	forAnHour   = `, "length": "3600s"`
	endNow      = `"lock": "x", "now": true, "by": "ann", "reason": "the runner is gone"`
)

// site is a server with rules for lock x: ci may take it, ops may end it, and guest may see it. The
// program stranger has rights only for another lock.
type site struct {
	*ruled
	peer *conch.Peer
	dir  string
}

func atSite(t *testing.T, test func(*testing.T, site)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		peer := initialized(t, dir)
		r := obey(t, New(env.Open(peer)), rule("program:ci", "x", "take")+rule("program:ops", "x", "end")+rule("program:guest", "x", "see")+rule("program:stranger", "y", "take"))
		defer r.end()
		test(t, site{r, peer, dir})
	})
}

// want makes a call, and returns the answer. An empty refusal means success.
func (s site) want(who, call, fields, refusal string) string {
	s.t.Helper()
	w := s.as(rules.Program(who), call, "{"+fields+"}")
	answer, hash := w.Body.String(), reservation.HashOf(secretOwner)
	if (w.Code == http.StatusOK) != (refusal == "") || !regexp.MustCompile(refusal).MatchString(answer) {
		s.t.Errorf("%s by %s with %s: got %s, want %q", call, who, fields, answer, refusal)
	}
	if strings.Contains(answer, secretOwner) || strings.Contains(answer, base64.StdEncoding.EncodeToString(hash[:])) {
		s.t.Errorf("%s reveals the owner: %s", call, answer)
	}
	return answer
}

// session returns the field for a new session.
func (s site) session(who string) string {
	return fmt.Sprintf(`"session": %q, `, s.open(rules.Program(who)))
}

// enter takes a hold for ci, and returns the fields for its session and its token.
func (s site) enter(purpose string) (session, token string) {
	s.t.Helper()
	session = s.session("ci")
	answer := s.want("ci", "Locks/Acquire", session+asTheOwner+`"requestId": "1", "wait": "10s", "purpose": "`+purpose+`"`, "")
	return session, regexp.MustCompile(`"token": ?"\d+"`).FindString(answer) + ", "
}

func (s site) reserve() {
	s.t.Helper()
	s.want("ci", "Locks/AllowReservations", `"lock": "x", "by": "the pipeline"`, "")
	session, token := s.enter("PURPOSE_BEGIN")
	s.want("ci", "Locks/Reserve", session+token+asTheOwner+`"action": "ACTION_BEGIN"`+forAnHour, "")
	s.want("ci", "Locks/Release", session+token+`"lock": "x"`, "")
}

func (s site) wantReserved(want bool) {
	s.t.Helper()
	r, err := env.Open(s.peer).Records.Reservation(s.t.Context(), "x")
	if err != nil || (r != nil) != want || want && (r.Closed || r.Length != time.Hour) {
		s.t.Fatalf("the reservation is %+v: %v", r, err)
	}
}

func TestOnlyARemovalIsFinal(t *testing.T) {
	atSite(t, func(_ *testing.T, s site) {
		s.reserve()
		session, token := s.enter("PURPOSE_VISIT")
		final := session + token + asTheOwner + `"final": true, `
		s.want("ci", "Locks/Reserve", final+`"action": "ACTION_RENEW"`+forAnHour, "invalid_argument.*final: ")
		s.wantReserved(true)
		s.want("ci", "Locks/Reserve", final+`"action": "ACTION_REMOVE"`, "")
		s.wantReserved(false)
	})
}

// The name of the owner gives no rights.
func TestRulesForReservations(t *testing.T) {
	atSite(t, func(t *testing.T, s site) {
		denied := func(who, call, fields, right string) {
			t.Helper()
			s.want(who, call, fields, "permission_denied")
			if got := s.refusals(); !slices.Equal(got, []audit.Refusal{{Who: "program:" + who, What: right, Lock: "x"}}) {
				t.Errorf("%s by %s: the refusals are %v", call, who, got)
			}
		}
		others := []string{"ops", "guest", "stranger"}
		for _, who := range others {
			denied(who, "Locks/AllowReservations", `"lock": "x"`, "take")
		}
		if env.Open(s.peer).Node.Agreement.Reserves() {
			t.Error("a refused call has set the mark")
		}
		s.reserve()
		session, token := s.enter("PURPOSE_STEP")
		remove := token + asTheOwner + `"action": "ACTION_REMOVE"`
		for _, who := range others {
			for purpose := range 3 {
				denied(who, "Locks/Acquire", s.session(who)+asTheOwner+fmt.Sprintf(`"requestId": "1", "try": true, "purpose": %d`, purpose+1), "take")
			}
			denied(who, "Locks/Reserve", remove, "take")
			denied(who, "Locks/Reserve", session+remove, "take")
		}
		for _, who := range []string{"ci", "guest", "stranger"} {
			denied(who, "Views/End", endNow, "end")
		}
		s.change(rule("program:guest", "x", "take"))
		denied("ci", "Locks/Reserve", session+remove, "take")
		s.want("guest", "Locks/Reserve", session+remove, "not_found")
		s.want("guest", "Locks/Reserve", token+`"lock": "x", "owner": "another", "action": "ACTION_REMOVE"`, "failed_precondition.*no reservation")
		s.wantReserved(true)
		s.want("guest", "Locks/Reserve", remove, "")
		s.wantReserved(false)
	})
}

// The mark is for good, so a call that waits for a majority must not outlive its right.
func TestMarkEndsWithItsRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, err := invite.NewCluster([]string{virtual.Addr("a"), virtual.Addr(virtual.Witness)}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		world, peers := virtual.NewWorld(), make(map[string]*conch.Peer)
		stopWitness := world.Back(t.Context(), file.Encode(), "a")
		for _, name := range []string{"a", "b", "c"} {
			if peers[name], err = world.Join(t.Context(), conch.Config{Name: name, Advertise: virtual.Addr(name), Invitation: file.Encode()}); err != nil {
				t.Fatal(err)
			}
			stopWitness()
			t.Cleanup(func() { _ = peers[name].Close() })
		}
		<-time.After(time.Minute) // The votes are given.
		world.Crash(peers["b"])
		world.Crash(peers["c"])
		<-time.After(10 * time.Second)
		r := obey(t, New(env.Open(peers["a"])), rule("program:report", "x", "take"))
		defer r.end()
		r.outlasts(report, "Locks/AllowReservations", `{"lock": "x"}`, func() { r.change(rule("program:report", "x", "see")) })
	})
}

func TestReservationsLeakNothing(t *testing.T) {
	atSite(t, func(t *testing.T, s site) {
		s.reserve()
		look := func() {
			t.Helper()
			for call, fields := range map[string]string{"Views/Get": "", "Peers/Get": `"locks": true`, "Records/ListJobs": ""} {
				if answer := s.want("stranger", call, fields, ""); strings.Contains(answer, `"x"`) || strings.Contains(answer, `"reservation"`) {
					t.Errorf("%s shows a hidden lock: %s", call, answer)
				}
				if answer := s.want("guest", call, fields, ""); strings.Contains(answer, `"reservation"`) != (call == "Views/Get") {
					t.Errorf("%s: %s", call, answer)
				}
			}
			s.want("guest", "Views/Get", `"lock": "x"`, "")
		}
		look()
		for _, purpose := range []string{"PURPOSE_VISIT", "PURPOSE_STEP"} {
			session, token := s.enter(purpose)
			look()
			s.want("ci", "Locks/Recall", session+token+`"lock": "x"`, "")
			s.want("ci", "Locks/Remember", session+token+`"lock": "x", "memo": {"reservation": {"closed": true}}`, "")
			s.want("ci", "Locks/Release", session+token+`"lock": "x"`, "")
		}
		s.wantReserved(true)
	})
}

func TestAuditOfReservations(t *testing.T) {
	atSite(t, func(t *testing.T, s site) {
		s.reserve()
		s.want("ops", "Views/End", `"lock": "x", "by": "ann", "reason": "it hangs"`, "")
		s.want("ops", "Views/End", endNow, "")
		s.wantReserved(false)
		log, err := os.ReadFile(filepath.Join(s.dir, audit.File))
		if err != nil || bytes.Contains(log, []byte(secretOwner)) {
			t.Fatalf("%v: %s", err, log)
		}
		for _, words := range [][]string{
			{"long leases and detached locks are allowed", "the pipeline", "program:ci"},
			{`"event":"end reservation closed"`, "ann", "program:ops", "it hangs"},
			{`"event":"end reservation removed"`, "ann", "program:ops", "the runner is gone"},
		} {
			if !slices.ContainsFunc(strings.Split(string(log), "\n"), func(line string) bool {
				return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(line, word) })
			}) {
				t.Errorf("no entry has %q:\n%s", words, log)
			}
		}
	})
}

func TestBadReservations(t *testing.T) {
	atSite(t, func(t *testing.T, s site) {
		bad := func(call, common string, cases map[string]string) {
			t.Helper()
			for fields, words := range cases {
				s.want("ci", call, common+fields, "invalid_argument.*"+words)
			}
		}
		long := secretOwner + strings.Repeat("x", 200)
		bad("Locks/AllowReservations", "", map[string]string{
			`"lock": ""`:                                            "name",
			`"lock": "x", "lease": "19s"`:                           "at least 20s",
			`"lock": "x", "lease": "-60s"`:                          "at least 20s",
			`"lock": "x", "lease": "315576000000s"`:                 "30 days",
			`"lock": "x", "by": "` + strings.Repeat("x", 201) + `"`: "by",
		})
		bad("Locks/Acquire", s.session("ci")+`"lock": "x", "requestId": "1", `, map[string]string{
			`"owner": "me"`:                                     "purpose",
			`"owner": "me", "purpose": 257`:                     "purpose",
			`"owner": "me", "purpose": -1`:                      "purpose",
			`"purpose": 1`:                                      "owner is empty",
			`"owner": "a\nb", "purpose": 1`:                     "printable",
			`"owner": "` + long + `", "purpose": 1`:             "200 bytes",
			`"owner": "me", "purpose": 3, "share": {"take": 1}`: "whole lock",
		})
		const begin = asTheOwner + `"action": "ACTION_BEGIN"`
		session, token := s.enter("PURPOSE_BEGIN")
		s.want("ci", "Locks/Reserve", session+token+begin+forAnHour, "unavailable.*call AllowReservations")
		s.want("ci", "Locks/Release", session+token+`"lock": "x"`, "")
		s.wantReserved(false)

		s.reserve()
		session, token = s.enter("PURPOSE_STEP")
		for _, hold := range []string{token, session + token} {
			bad("Locks/Reserve", hold, map[string]string{
				asTheOwner + `"action": 0`:       "action",
				asTheOwner + `"action": 4`:       "action", // It is that of a forced end.
				`"lock": "x", "action": 3`:       "owner is empty",
				asTheOwner + `"action": 2`:       "30 days",
				begin + `, "length": "0.9s"`:     "30 days",
				begin + `, "length": "2592001s"`: "30 days",
				begin + forAnHour:                "PURPOSE_BEGIN",
			})
		}
		s.want("ci", "Locks/Reserve", asTheOwner+`"action": "ACTION_REMOVE"`, "failed_precondition.*no step")
		s.want("ci", "Locks/Release", session+token+`"lock": "x"`, "")

		session, token = s.enter("PURPOSE_BEGIN")
		s.want("ci", "Locks/Reserve", session+token+`"lock": "x", "owner": "another", "action": 1`+forAnHour, "invalid_argument.*same owner")
		s.want("ci", "Locks/Release", session+token+`"lock": "x"`, "")
		session, token = s.enter("PURPOSE_BEGIN")
		s.want("ci", "Locks/Reserve", session+token+begin+forAnHour, "")
		s.want("ci", "Locks/Reserve", session+token+asTheOwner+`"action": "ACTION_REMOVE"`, "aborted")
		s.wantReserved(true)
	})
}

func TestLongLeaseOutlastsOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := initialized(t, t.TempDir())
		s, _, overload := serveStalling(t, peer)
		c := dialInMemory(t, s)
		hold, err := c.Mutex("x").Lock(t.Context(), conch.WithLease(20*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		defer overload()()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := c.Mutex("y").Reservation("me").Acquire(ctx, time.Hour); !strings.Contains(fmt.Sprint(err), "overloaded") {
			t.Errorf("a new reservation: %v", err)
		}
		if err := errors.Join(hold.SetNote(t.Context(), []byte("kept")), hold.Unlock()); err != nil {
			t.Errorf("after three leases: %v", err)
		}
		if _, err := peer.Mutex("x").TryLock(t.Context()); err != nil {
			t.Errorf("after Unlock: %v", err)
		}
	})
}
