package peer

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/system"
)

func TestMain(m *testing.M) {
	conchtest.Main(m, func() {
		UseOneCore(os.Args[1:])
		exit.Main(program())
	})
}

// program is conch with the commands of this package.
func program() *cobra.Command {
	root := &cobra.Command{Use: "conch"}
	root.AddCommand(Command(), ConfigCommand())
	return root
}

// run runs a command line until the context ends, and returns the exit code.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	code, _ := exit.Run(ctx, program(), args, stdin, stdout, stderr)
	return code
}

// runConch runs a command line in this process.
func runConch(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return conchtest.Run(t, program(), args...)
}

// badUse is a command line that is wrong, and what is said about it.
type badUse struct {
	args string
	code int
	want string
}

func badUsage(t *testing.T, tests []badUse) {
	t.Helper()
	for _, tt := range tests {
		conchtest.Refuses(t, program(), tt.args, tt.code, tt.want)
	}
}

func TestBadPeerUsage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "peers.txt"), []byte("a 127.0.0.1:1\nb 127.0.0.1:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	badUsage(t, []badUse{
		{"peer", exit.Misused, "name"},
		{"peer --name a", exit.Misused, "peers-file"},
		{"peer --name a --peers-file x --peer a=127.0.0.1:1", exit.Misused, "peers-file"},
		{"peer --name a --peer a=127.0.0.1:1 --entries 3", exit.Misused, "--entries goes with --enter-every"},
		{"peer --name a --peer a=127.0.0.1:1 --work 3s", exit.Misused, "--work goes with --enter-every"},
		{"peer --name a --peer a=127.0.0.1:1 --linger-at 3", exit.Misused, "--linger-at goes with --enter-every"},
		{"peer --name a --peer a=127.0.0.1:1 --enter-every 1s --linger-at 3", exit.Misused, "--linger-at goes with --critical-section"},
		{"peer --name A --peer a=127.0.0.1:1", exit.Misused, `--name: peer name "A"`},
		{"peer --name a --peer a=127.0.0.1:1 --enter-every 1s --lock \x01", exit.Misused, "--lock: lock name"},
		{"peer --name a --peer a=127.0.0.1:1 --listen here", exit.Misused, `--listen: address "here": write HOST:PORT or :PORT`},
		{"peer --name a --peer a=127.0.0.1:1 --advertise here", exit.Misused, "--advertise: address"},
		{"peer --name a --peer a=127.0.0.1:1 --log-format xml", exit.Misused, "--log-format"},
		{"peer --name a --peer a=127.0.0.1:1 --log-level loud", exit.Misused, "--log-level"},
		{"peer --name a --peer a=127.0.0.1:1 --trace", exit.Misused, "--trace needs --trace-dir or --dir"},
		{"peer --name a --peers-file nowhere.txt", exit.Misused, "nowhere.txt"},
		{"peer --name a --peers-file " + dir + "/peers.txt", exit.Misused, "peers.txt:2: peers a and b have the same address"},
		{"peer --name c --peer a=127.0.0.1:1", exit.Misused, "c is not among the peers (a)"},
		{"peer --name a --peer a=127.0.0.1", exit.Misused, "write HOST:PORT"},
		{"peer --name a --peer a=127.0.0.1:1 --voters a,B", exit.Misused, `--voters: peer name "B"`},
		{"peer --name a --peer a=127.0.0.1:1 --voters a,b", exit.Misused, `--voters: "b" is not among the peers (a)`},
		{"peer --name a --join 127.0.0.1:1", exit.Misused, "--join needs --voters a,b,c"},
		{"peer --name a --join here --voters a", exit.Misused, `--join: address "here": write HOST:PORT`},
		{"peer --name a --join 127.0.0.1:1 --voters a --network mars", exit.Misused, `--network "mars": write lan, wan or loopback`},
		{"peer --name a --join 127.0.0.1:1 --voters a --peers-file x", exit.Misused, "peers-file"},
		{"peer --name d --join 127.0.0.1:1 --voters a,b --algorithm lamport", exit.Misused, "lamport needs every peer, so only the voters (a, b) can take part, and d is not one of them"},
		{"peer --name a --join 127.0.0.1:1 --voters a,a", exit.Misused, "a is named twice"},
		{"peer --name a --join 127.0.0.1:1 --voters a --listen 127.0.0.1:0 --serf-addr 127.0.0.1:0 --keyring nowhere", exit.False, "--keyring: keyring: " + system.StatError("nowhere")},
		{"peer --name a --join 127.0.0.1:1 --voters a --serf-addr nowhere", exit.Misused, `--serf-addr "nowhere": write HOST:PORT`},
		{"peer --name a --join 127.0.0.1:1 --voters a --serf-advertise :1", exit.Misused, "--serf-advertise: address \":1\" has no host"},
		{"peer --name a --peer a=127.0.0.1:1 --keyring keys", exit.Misused, "--keyring goes with --join or --serf-addr"},
		{"peer --name a --peers-file peers.txt --network wan", exit.Misused, "--network goes with --join or --serf-addr"},
		{"peer --name a --peer a=127.0.0.1:1 --ttl 1ms", exit.Misused, "--ttl: 1ms is too short, the minimum is 100ms"},
		{"peer --name a --peer a=127.0.0.1:1 --linger 2s", exit.Misused, "--linger: 2s is too long, the maximum is a third of the TTL, 1.66"},
		{"peer --name a --peer a=127.0.0.1:1 --drift -3", exit.Misused, "--drift: -3 is not between 1 and 100000"},
		{"peer --name a --peer a=127.0.0.1:1 --algorithm luck", exit.Misused, `no algorithm is called "luck"`},
		{"peer --name a --peer a=127.0.0.1:1 --algorithm raymond:binary", exit.Misused, "of other shapes, raymond:line, raymond:star"},
	})
}
