package peer

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
)

// Typed commands, one peer: what a person sees.
func TestConsole(t *testing.T) {
	t.Parallel()
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	in, typed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	out := &child.Output{}
	done := make(chan int)
	go func() {
		done <- run(ctx, []string{"peer", "--name", "a", "--peer", "a=" + addrs[0], "--log-level", "off"}, in, out, out)
	}()
	for _, step := range []struct{ line, answer string }{
		{"help", "unlock NAME"},
		{"status", "no lock is held or wanted"},
		{"lock", "lock what? Write lock NAME"},
		{"fly", `unknown command "fly"`},
		{"unlock x", "x: you neither hold it nor wait for it"},
		{"lock x", "x: entered after"},
		{"lock x", "x: you already hold it or wait for it"},
		{"status", "THROUGH PEER"},
		{"why x", ", through peer a"},
		{"unlock x", "x: left"},
		{"lock x y", "x y: entered after"},
		{"lock z\u00fc", "z\u00fc: entered after"},
		{"lock zu\u0308", "z\u00fc: you already hold it or wait for it"},
		{"lock x\ty", "a character that cannot be printed, U+0009"},
	} {
		fmt.Fprintln(typed, step.line)
		conchtest.Wait(t, fmt.Sprintf("%q after %q; the screen shows\n%s", step.answer, step.line, out), func() bool {
			return strings.Contains(out.String(), step.answer)
		})
	}
	defer interrupt()
	fmt.Fprintln(typed, "quit")
	if code := <-done; code != exit.OK {
		t.Errorf("exit %d\n%s", code, out)
	}
}
