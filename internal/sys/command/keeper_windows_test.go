package command

import (
	"os"
	"testing"
	"time"
)

// TestMain lets the test binary act as a keeper.
func TestMain(m *testing.M) {
	if len(os.Args) != 2 || os.Args[1] != "keeper" {
		m.Run()
	} else if err := Keep(); err != nil {
		panic(err)
	}
}

// A runner may be suspended between its look at the timer and the next tell.
func TestKeeperStaysDue(t *testing.T) {
	k, err := startKeeper([]string{"keeper"}, "no-such-job")
	if err != nil {
		t.Fatal(err)
	}
	defer k.end()
	if k.tell(time.Hour); k.due() {
		t.Error("the keeper is due an hour early")
	}
	k.tell(0)
	<-k.gone()
	if k.tell(time.Hour); !k.due() {
		t.Error("a later tell hides that the keeper has killed")
	}
}
