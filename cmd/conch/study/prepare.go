package study

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/cluster"
)

// studentFlags are the flags of conch report that a student needs.
const studentFlags = `--assignment --author "Your Name" --repository https://example.org/you/conch -o report.pdf`

// prepare returns conch demo prepare.
func prepare() *cobra.Command {
	var discovery string
	cmd := &cobra.Command{
		Use:   "prepare DIR",
		Short: "Prepare three peers that you start yourself, each in its own terminal",
		Long: "Create a directory with a list of three peers on this machine, and a state directory for\n" +
			"each. Print the commands that start them. As in the demo, the cluster is new, so its Lamport\n" +
			"clocks and tokens start at 0. The peers can be stopped and started again like any others.\n" +
			"They write their traces into the directory, for conch explain and conch report.",
		Example: "  conch demo prepare study\n  conch demo prepare serf --discovery serf",
		Args:    exit.Args("a new directory"),
		RunE:    func(cmd *cobra.Command, args []string) error { return runPrepare(cmd, args[0], discovery) },
	}
	addDiscovery(cmd, &discovery)
	exit.AddJSON(cmd, "dir, peers")
	return cmd
}

func runPrepare(cmd *cobra.Command, dir, discovery string) error {
	if err := checkDiscovery(discovery); err != nil {
		return err
	}
	// A peer that started from 0 again in a running cluster would repeat its votes and tokens.
	// So the directory must be new, and gets new addresses.
	if err := os.Mkdir(dir, 0o755); errors.Is(err, fs.ErrExist) {
		return exit.Usage("%s exists already: start its peers with conch peer, or name a new directory", dir)
	} else if err != nil {
		return err
	}
	names := []string{"a", "b", "c"}
	list, err := cluster.Prepare(dir, names)
	if err != nil {
		return err
	}
	var commands strings.Builder
	for i, name := range names {
		fmt.Fprintf(&commands, "    conch peer --name %s --dir %s --trace-dir %s %s 2>%s.log\n",
			name, quoted(filepath.Join(dir, name)), quoted(dir), discoveryFlags(discovery, list, names, i), name)
	}
	return exit.Result(cmd, map[string]any{"dir": dir, "peers": names},
		"Start each peer in a terminal of its own:\n\n%s\nType lock report, unlock report and quit there. Then make a report of the run:\n\n"+
			"    conch report %s %s\n\n"+
			"With --discovery, the peers find each other by a file, flags or Serf: see docs/study.md.\n", &commands, quoted(dir), studentFlags)
}

// discoveryFlags returns the flags with which peer i finds the others. The ports are fixed, so
// that a student can type them from the manual.
func discoveryFlags(discovery, list string, names []string, i int) string {
	const firstPort, firstGossipPort = 7401, 7951
	addr := func(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
	var flags []string
	switch discovery {
	case "flags":
		for k, name := range names {
			flags = append(flags, "--peer", name+"="+addr(firstPort+k))
		}
	case "serf":
		flags = []string{"--voters", strings.Join(names, ","), "--listen", addr(firstPort + i), "--serf-addr", addr(firstGossipPort + i)}
		if i > 0 {
			flags = append(flags, "--join", addr(firstGossipPort))
		}
	default:
		flags = []string{"--peers-file", quoted(list)}
	}
	return strings.Join(flags, " ")
}

// quoted puts a path with spaces into the quotes that all shells understand.
func quoted(path string) string {
	if strings.Contains(path, " ") {
		return `"` + path + `"`
	}
	return path
}
