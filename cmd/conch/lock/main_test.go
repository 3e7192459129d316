package lock

import (
	"os"
	"testing"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/ask"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/lock/background"
	"github.com/conchlock/conch/cmd/conch/peer"
	"github.com/conchlock/conch/cmd/conch/pipe"
	"github.com/conchlock/conch/cmd/conch/setup"
)

func TestMain(m *testing.M) {
	conchtest.Main(m, func() {
		playRole(os.Args[1:])
		KeepJob(os.Args[1:])
		peer.UseOneCore(os.Args[1:])
		background.Serve(os.Args[1:])
		exit.Main(program())
	})
}

// program is conch with the commands of this package, and those that run and ask a peer.
func program() *cobra.Command {
	root := &cobra.Command{Use: "conch"}
	root.AddCommand(setup.Init(peer.Run), peer.Command(), peer.ConfigCommand(), Lock(), Hold(), Lead(), ask.Leader(), ask.Status(), ask.Locks(), ask.Why(), ask.Peers(), ask.Ask(), ask.Unlock(), ask.UI())
	root.AddCommand(ask.Jobs(), ask.Note(), ask.Backup(), ask.Restore(), ask.Voters(), ask.Invite(), ask.Remove(), ask.Leave())
	root.AddCommand(Acquire(), Renew(), Release(), pipe.Command())
	return root
}

// runConch runs a command line in this process. The line must not start a command under a lock, because
// its runner would reap the children of other tests.
func runConch(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return conchtest.Run(t, program(), args...)
}
