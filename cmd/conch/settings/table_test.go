package settings

import (
	"io"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/server/daemon"
	"github.com/conchlock/conch/internal/trace"
)

// Whoever adds a flag has to decide what every kind of peer does with it.
func TestEveryFlagHasARow(t *testing.T) {
	t.Parallel()
	flags, rows := allFlags(), make(map[string]int)
	for _, r := range table() {
		rows[r.flag]++
		if flags.Lookup(r.flag) == nil {
			t.Errorf("there is a row for --%s, but no such flag", r.flag)
		}
		if r.value == 0 || r.setup == 0 {
			t.Errorf("--%s: decide whether it is a path, and what conch init and conch join do with it", r.flag)
		}
		for kind := Listed; kind <= Joined; kind++ {
			if c := r.at(kind); c.effect == 0 || (c.effect == applies) != (c.why == "") {
				t.Errorf("--%s: decide whether it applies to kind %d, and say why if it does not", r.flag, kind)
			}
		}
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if rows[f.Name] != 1 {
			t.Errorf("--%s has %d rows in table.go, want 1", f.Name, rows[f.Name])
		}
	})
}

// An error of the library or the daemon can name its flag only if the row spells the field correctly.
func TestRowsNameFields(t *testing.T) {
	t.Parallel()
	has := func(in reflect.Type, path string) bool {
		for name := range strings.SplitSeq(path, ".") {
			field, ok := in.FieldByName(name)
			if in = field.Type; !ok {
				return false
			}
		}
		return true
	}
	for _, r := range table() {
		for field := range strings.FieldsSeq(r.fields) {
			if !has(reflect.TypeFor[conch.Config](), field) && !has(reflect.TypeFor[daemon.Config](), field) {
				t.Errorf("--%s: there is no field %s", r.flag, field)
			}
		}
	}
}

// The settings of a cluster count only at the machine that founds it.
func TestInvitationToAClusterThatExists(t *testing.T) {
	t.Parallel()
	founding, err := invite.NewCluster([]string{"127.0.0.1"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for invitation, want := range map[string]int{founding.Encode(): 0, invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, true, time.Now()).Encode(): 2} {
		p, err := Load(Request{Given: Given{"dir": {t.TempDir()}, "name": {"a"}, "ttl": {"9s"}, "cluster": {"x"}, "linger": {"2s"}}, Log: io.Discard, Enrolls: true, Invitation: invitation})
		if err != nil || len(p.warnings) != want {
			t.Errorf("got the warnings %v and %v, want %d warnings", p.warnings, err, want)
		}
	}
}

// A short log drops a record for its mark, whatever its words are.
func TestCalmLog(t *testing.T) {
	t.Parallel()
	var calm, full strings.Builder
	for _, handler := range []slog.Handler{calmHandler{out: &calm}, slog.NewTextHandler(&full, nil)} {
		log := trace.NewLog(slog.New(handler))
		log.Record(&trace.Event{Kind: trace.LinkDown, Peer: "a", Other: "b"})
		log.Logger().Warn("is not connected to the disk")
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if got := calm.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "the disk") {
		t.Errorf("the short log is:\n%s", got)
	}
	if got := full.String(); !strings.Contains(got, `msg="is not connected to b" peer=a clock=0`+"\n") {
		t.Errorf("the full log is:\n%s", got)
	}
}
