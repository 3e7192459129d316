package ask

import (
	"os"
	"testing"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/lock"
	"github.com/conchlock/conch/cmd/conch/lock/background"
	"github.com/conchlock/conch/cmd/conch/peer"
	"github.com/conchlock/conch/cmd/conch/setup"
)

func TestMain(m *testing.M) {
	conchtest.Main(m, func() {
		lock.KeepJob(os.Args[1:])
		peer.UseOneCore(os.Args[1:])
		background.Serve(os.Args[1:])
		exit.Main(program())
	})
}

// program is conch with the commands of this package, and those that run a peer or hold a lock.
func program() *cobra.Command {
	root := &cobra.Command{Use: "conch"}
	root.AddCommand(setup.Init(peer.Run), peer.Command(), peer.ConfigCommand(), lock.Lock(), lock.Acquire(), lock.Release(), lock.Hold(), lock.Lead(), Leader(), Status(), Locks(), Why(), Peers(), Ask(), Unlock(), UI())
	root.AddCommand(Jobs(), Note(), Backup(), Restore(), Prune(), Voters(), Invite(), Remove(), Leave(), History())
	return root
}

// runConch runs a command line in this process.
func runConch(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	return conchtest.Run(t, program(), args...)
}
