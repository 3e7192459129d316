package show

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

func TestReservedLock(t *testing.T) {
	now := time.Now()
	r := &view.Reservation{Token: 7, Label: "build-17", Since: now.Add(-20 * time.Minute), Renewed: now.Add(-9 * time.Minute), Until: now.Add(21 * time.Minute)}
	step := &view.Holder{Peer: "b", Token: 9, Label: "migrate", Host: "web1", Since: now.Add(-time.Second), Deadline: now.Add(2 * time.Second), Reservation: r}
	v := &view.View{At: now, Locks: []view.Lock{{Name: "deploy", Holder: &view.Holder{Peer: "a", Token: 7, Reservation: r}}, {Name: "my db", Holder: step}}}
	var got strings.Builder
	Locks(&got, v)
	for _, l := range v.Locks {
		Why(&got, v, l.Name, nil)
		fmt.Fprintln(&got, l.Explain(now))
	}
	const want = `LOCK    THROUGH PEER  FOR  LEASE  TOKEN  WAITING  BY
deploy  (reserved)    20m  21m    7      0        build-17
my db   (reserved)    20m  21m    7      0        build-17
        b             1s   2s     9               migrate on web1
deploy is reserved by build-17 (for 20m so far), and was last renewed 9m ago.
It is free in 21m, unless it is renewed.
  token  7
If the holder is stuck, stop its work first, because a forced unlock stops no thread. Then run: conch unlock deploy --force --token 7 --reason TEXT
reserved for another 21m by build-17
my db is reserved by build-17 (for 20m so far), and was last renewed 9m ago.
It is free in 21m, unless it is renewed.
  token  7
  step   migrate on web1 (for 1s, with token 9, through peer b)
If the holder is stuck, stop its work on web1 first, because a forced unlock stops no thread. Then run: conch unlock 'my db' --force --token 7 --reason TEXT
held by migrate on web1 for 1s, through peer b; reserved for another 21m by build-17
`
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &got, want)
	}
}

func TestLeaseDoesNotWidenJobs(t *testing.T) {
	table := func(j view.Job) string {
		var out strings.Builder
		if err := Jobs(&out, &view.Jobs{Jobs: []view.Job{j}}, nil); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	j := view.Job{Name: "report", State: view.JobRunning, Running: new(view.Run)}
	plain := table(j)
	j.Reservation = &view.Reservation{Label: "deploy@web1 (process 4711, /usr/local/bin/report.sh)"}
	if got := table(j); got != plain {
		t.Errorf("got\n%swant\n%s", got, plain)
	}
	j.State, j.Running, j.Success = view.JobOK, nil, new(view.Run)
	if got := table(j); !strings.Contains(got, "  ok, reserved  ") {
		t.Errorf("a job that has to wait:\n%s", got)
	}
}

func TestStatusOfManyLocks(t *testing.T) {
	v := &view.View{More: 5}
	for i := range 1000 {
		v.Locks = append(v.Locks, view.Lock{Name: fmt.Sprint("order/", i), Holder: &view.Holder{Reservation: new(view.Reservation)}})
	}
	v.Locks[900].Waiters = []view.Waiter{{Peer: "a"}}
	var out strings.Builder
	if err := Status(&fitted{out: &out, width: 100}, new(view.Status), v); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); strings.Count(got, "\n") > 30 || !strings.Contains(got, "order/900 ") || !strings.Contains(got, "and at least 985 more") {
		t.Error(got)
	}
}
