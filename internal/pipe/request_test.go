package pipe

import (
	"bytes"
	"encoding/json/v2"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
)

// wrongRequests are refused. They lack their ID, and request 1 has got a plain lock.
var wrongRequests = []struct{ fields, name, says string }{
	{`"lock":"y"`, "INVALID", `"op"`},
	{`"op":"downgrade","of":1`, "UNSUPPORTED", `"downgrade"`},
	{`"op":"acquire","lock":"y","Once":"k"`, "UNSUPPORTED", `"Once" of acquire`},
	{`"op":"complete","of":1,"failure":"full"`, "UNSUPPORTED", `"failure" of complete`},
	{`"op":"leader","lock":"y","wait":500`, "UNSUPPORTED", `"wait" of leader`},
	{`"op":"acquire","lock":"y","once":null`, "INVALID", `"once": it is null`},
	{`"op":"acquire","lock":"y","shared":null`, "INVALID", `"shared": it is null`},
	{`"op":"acquire","lock":"y","wait":null`, "INVALID", `"wait": it is null`},
	{`"op":"acquire","lock":"y","once":"a","once":"b"`, "INVALID", "duplicate"},
	{`"op":"acquire","lock":"m` + "\xfc" + `ller"`, "INVALID", "UTF-8"},
	{`"op":"acquire","lock":"y",`, "INVALID", "not JSON"},
	{`"op":"acquire","lock":7`, "INVALID", `"lock" must be a text`},
	{`"op":"acquire","lock":"y","try":1`, "INVALID", `"try" must be true or false`},
	{`"op":"acquire","lock":"y","slots":1.5`, "INVALID", `"slots" must be a positive integer`},
	{`"op":"acquire"`, "INVALID", "name"},
	{`"op":"acquire","lock":"` + strings.Repeat("x", 70000) + `"`, "INVALID", "200"},
	{`"op":"acquire","lock":"` + strings.Repeat("x", 3*maxLine) + `"`, "INVALID", "the line has more than 1048576 bytes"},
	{`"op":"acquire","lock":"y","label":"a\nb"`, "INVALID", "label"},
	{`"op":"acquire","lock":"y","wait":"500"`, "INVALID", "is no duration"},
	{`"op":"acquire","lock":"y","wait":1e300`, "INVALID", "is no duration"},
	{`"op":"acquire","lock":"y","wait":-1`, "INVALID", "negative"},
	{`"op":"acquire","lock":"y","wait":5000,"try":true`, "INVALID", "contradict"},
	{`"op":"acquire","lock":"y","lease":0`, "INVALID", "0s"},
	{`"op":"acquire","lock":"y","lease":"2s"`, "LEASE_LENGTH", "20s"},
	{`"op":"acquire","lock":"y","lease":"1m","leader":true`, "INVALID", "leader"},
	{`"op":"acquire","lock":"y","slots":0`, "INVALID", "room for 0"},
	{`"op":"acquire","lock":"y","slots":2,"take":3`, "INVALID", "1 to 2"},
	{`"op":"acquire","lock":"y","take":1`, "INVALID", "take needs slots"},
	{`"op":"acquire","lock":"y","slots":2,"shared":true`, "INVALID", "contradict"},
	{`"op":"acquire","lock":"y","shared":true,"once":"k"`, "INVALID", "whole lock"},
	{`"op":"acquire","lock":"y","once":""`, "INVALID", "key"},
	{`"op":"acquire","lock":"y","once":"k","every":"day"`, "INVALID", "contradict"},
	{`"op":"acquire","lock":"y","once":"k","attempts":0`, "INVALID", "attempts"},
	{`"op":"acquire","lock":"y","attempts":2`, "INVALID", "need once"},
	{`"op":"acquire","lock":"y","once":"k","zone":"UTC"`, "INVALID", "zone needs"},
	{`"op":"acquire","lock":"y","once":"k","at":"3h"`, "INVALID", "at needs"},
	{`"op":"acquire","lock":"y","every":"day","grace":"1h"`, "INVALID", "grace needs"},
	{`"op":"acquire","lock":"y","every":"60000"`, "INVALID", "unit"},
	{`"op":"acquire","lock":"y","every":"daily"`, "INVALID", "day, week, month"},
	{`"op":"acquire","lock":"y","schedule":"at three"`, "INVALID", "5 fields"},
	{`"op":"acquire","lock":"y","rerun":true`, "NO_JOB", "no"},
	{`"op":"complete","of":1`, "INVALID", "no run to complete"},
	{`"op":"keep"`, "INVALID", `"of" is 0`},
	{`"op":"release","of":9999`, "INVALID", `"of" is 9999`},
	{`"op":"cancel"`, "INVALID", `"of"`},
	{`"op":"setNote","of":1`, "INVALID", `"note"`},
	{`"op":"setNote","of":1,"note":"` + strings.Repeat("x", conch.MaxNote+1) + `"`, "INVALID", "4096"},
	{`"op":"note"`, "INVALID", "either"},
	{`"op":"note","of":1,"lock":"x"`, "INVALID", "either"},
	{`"op":"note","lock":""`, "INVALID", "name"},
	{`"op":"leader"`, "INVALID", "name"},
}

func TestWrongRequestCostsNoHold(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *conchtest.Cluster, p *program) {
		b := p.hold(`"lock":"x"`)
		for _, c := range wrongRequests {
			a := p.call("%s", c.fields)
			namesGo := strings.Contains(a.Message, "With") || strings.Contains(a.Message, "Go ")
			if a.Error != c.name || !strings.Contains(a.Message, c.says) || namesGo || len(a.Message) > 400 {
				t.Errorf("%.80s: got %s: %.500s, want %s with %q", c.fields, a.Error, a.Message, c.name, c.says)
			}
		}

		for line, id := range map[string]uint64{"hello": 0, "[]": 0, "null": 0, `{"op":"ping"}`: 0, `{"id":-1,"op":"ping"}`: 0, `{"id":1,"op":"ping"}`: 1} {
			p.write(line + "\n")
			if a := p.await(id); a.Error != "INVALID" {
				t.Errorf("%s: got %+v", line, a)
			}
		}
		p.must(`"op":"release","of":%d`, b.ID)
	})
}

func TestLinesAsOtherLanguagesWriteThem(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *conchtest.Cluster, p *program) {
		p.write("\ufeff" + `{ "op": "acquire", "lock": " mu\u0308ller", "wait": 1.0E4, "shared": false, "id": 71 }` + "\r\n\r\n")
		if a := p.await(71); a.Lock != "müller" {
			t.Errorf("got %+v", a)
		}

		p.write(`{"id":72,"op":"release","of":71}`)
		p.exit()
		if a := p.await(72); a.Error != "" {
			t.Errorf("the last line, which has no line break: %+v", a)
		}
	})
}

func TestAnswersAreASCII(t *testing.T) {
	t.Parallel()
	var written bytes.Buffer
	out := newOutput(&written)
	out.send(7, answer{Note: "ü🐚\xff\n"})
	out.close()

	if want := `{"id":7,"note":"\u00fc\ud83d\udc1a\ufffd\n"}` + "\n"; written.String() != want {
		t.Errorf("got %s, want %s", &written, want)
	}
}

func TestWaitsEndWithTheirReason(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		lockAt(t, cluster.Peer("b"), "x")
		p.must(`"op":"ready"`)
		p.expect("TAKEN", `"op":"acquire","lock":"x","try":true`)
		p.expect("TAKEN", `"op":"acquire","lock":"x","wait":0`)
		p.expect("NOT_ACQUIRED", `"op":"acquire","lock":"x","wait":"1m"`)

		cluster.Stop("b")
		cluster.Stop("c")
		cluster.Settle()
		p.expect("NOT_READY", `"op":"ready"`)
		p.expect("CANNOT_TELL", `"op":"acquire","lock":"y","try":true`)

		cluster.Stop("a")
		time.Sleep(time.Minute)
		p.expect("NO_PEER", `"op":"ready"`)
		p.expect("NO_PEER", `"op":"acquire","lock":"y","try":true`)
		p.expect("NO_PEER", `"op":"acquire","lock":"y","wait":"3s"`)
		if p.must(`"op":"ping"`).Version == "" {
			t.Error("ping names no version")
		}

		id := p.send(`"op":"acquire","lock":"y"`)
		time.Sleep(time.Minute)
		p.must(`"op":"cancel","of":%d`, id)
		if a := p.await(id); a.Error != "CANCELED" {
			t.Errorf("got %+v", a)
		}
	})
}

func TestLeaderWaitsForAChange(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, p *program) {
		last := p.must(`"op":"leader","lock":"x"`)
		other := startProgram(t, cluster, "b")
		var b *belief
		for _, step := range []struct {
			change func()
			want   string
		}{
			{func() { b = other.hold(`"lock":"x","leader":true,"label":"web1"`) }, "true web1 "},
			{func() { other.must(`"op":"setNote","of":%d,"note":"port 80"`, b.ID) }, "true web1 port 80"},
			{func() { other.must(`"op":"release","of":%d`, b.ID) }, "false  "},
		} {
			id := p.send(`"op":"leader","lock":"x","seen":%q`, last.Seen)
			time.Sleep(time.Second)
			step.change()
			last = p.await(id)
			if got := fmt.Sprint(last.Token != 0, " ", last.Label, " ", last.Note); got != step.want {
				t.Errorf("got %+v, want %q", last, step.want)
			}
		}
	})
}

func TestCrowdIsServedAndACandidateWaitsForRoom(t *testing.T) {
	inCluster(t, func(t *testing.T, _ *conchtest.Cluster, p *program) {
		const room = 1024
		for i := range room {
			p.must(`"op":"acquire","lock":"%d"`, i)
		}
		p.expect("TOO_MANY", `"op":"acquire","lock":"x"`)
		candidate := p.send(`"op":"acquire","lock":"x","leader":true`)
		synctest.Wait()

		for id := 1; id <= room; id++ {
			p.must(`"op":"release","of":%d`, id)
		}
		if a := p.await(candidate); a.Error != "" {
			t.Errorf("got %+v", a)
		}
	})
}

func TestProgramThatDoesNotReadStillReleases(t *testing.T) {
	inCluster(t, func(t *testing.T, cluster *conchtest.Cluster, _ *program) {
		requests, in := io.Pipe()
		answers, out := io.Pipe()
		defer func() { _, _ = in.Close(), answers.Close() }()
		go Serve(Config{Client: cluster.Client("a"), Clock: virtualClock()}, requests, out)

		for _, line := range []string{`{"id":1,"op":"acquire","lock":"x"}`, "wrong", `{"id":2,"op":"release","of":1}`} {
			_, _ = fmt.Fprintln(in, line)
			time.Sleep(100 * time.Millisecond)
		}
		if _, err := cluster.Peer("b").Mutex("x").TryLock(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// Whatever the input is, the server ends with it, and has answered each line once, in ASCII.
func FuzzServe(f *testing.F) {
	for _, c := range wrongRequests {
		f.Add(fmt.Sprintf(`{"id":2,%.200s}`, c.fields))
	}
	f.Add(`{"id":2,"op":"acquire","lock":"y","once":"k"}` + "\n" + `{"id":3,"op":"keep","of":2}` + "\n" + `{"id":4,"op":"cancel","of":2}`)
	f.Add(`{"id":2,"op":"setNote","of":1,"note":"ü"}` + "\n" + `{"id":3,"op":"leader","lock":"x"}` + "\n" + `{"id":4,"op":"release","of":1}`)

	f.Fuzz(func(t *testing.T, input string) {
		synctest.Test(t, func(t *testing.T) {
			lines := strings.Split(`{"id":1,"op":"acquire","lock":"x"}`+"\n"+input, "\n")
			requests, in := io.Pipe()
			go func() {
				for _, line := range lines {
					_, _ = fmt.Fprintln(in, line)
					synctest.Wait()
				}
				_ = in.Close()
			}()
			var out bytes.Buffer
			Serve(Config{Client: conchtest.New(t, 1).Client("a"), Clock: virtualClock()}, requests, &out)

			unanswered := 0
			for _, line := range lines {
				if strings.TrimSpace(strings.TrimPrefix(line, "\ufeff")) != "" {
					unanswered++
				}
			}
			for line := range bytes.Lines(out.Bytes()) {
				if err := json.Unmarshal(line, new(answer)); err != nil || utf8.RuneCount(line) != len(line) {
					t.Errorf("the answer %q: %v", line, err)
				}
				unanswered--
			}
			if unanswered != 0 {
				t.Errorf("%d lines have no answer:\n%s", unanswered, &out)
			}
		})
	})
}
