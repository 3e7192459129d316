// Command conch runs peers of a distributed mutex, shows them at work, and
// checks what they did.
package main

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/ask"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/peer"
	"github.com/conchlock/conch/cmd/conch/playground"
	"github.com/conchlock/conch/cmd/conch/secure"
	"github.com/conchlock/conch/cmd/conch/study"
)

func main() {
	ask.KeepJob(os.Args[1:])
	peer.UseOneCore(os.Args[1:])
	peer.ServeJobs(os.Args[1:])
	exit.Main(rootCommand())
}

// rootCommand puts the commands together, grouped by what one wants to do.
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "conch",
		Short: "A mutex for programs on different machines, without a lock server",
		Long: "Conch is a mutex for programs on different machines, without a lock server. The peers\n" +
			"agree among themselves, over gRPC, which of them may enter the critical section.",
	}
	root.AddGroup(
		&cobra.Group{ID: "see", Title: "See it work:"},
		&cobra.Group{ID: "run", Title: "Run it:"},
		&cobra.Group{ID: "steer", Title: "See and steer a running cluster:"},
		&cobra.Group{ID: "judge", Title: "Understand what happened:"},
	)
	add := func(group string, commands ...*cobra.Command) {
		for _, cmd := range commands {
			cmd.GroupID = group
		}
		root.AddCommand(commands...)
	}
	add("see", playground.Play(ask.UI()), study.Demo(), study.Sim(), study.Compare())
	add("run", peer.Command(), ask.Lock(), ask.Lead(), peer.ConfigCommand(), secure.TLS(), secure.Rules(), secure.Keyring())
	add("steer", ask.Status(), ask.Locks(), ask.Why(), ask.Leader(), ask.Peers(), ask.Ask(), ask.Unlock(), ask.UI())
	add("steer", ask.Jobs(), ask.Note(), ask.Backup(), ask.Restore(), ask.Voters())
	add("judge", study.Check(), study.Explain(), study.Diagram(), study.Report(), study.Trace())
	add("", versionCommand(), manualCommand())
	setHelp(root)
	root.Version = version()
	root.SetVersionTemplate("conch {{.Version}}\n")
	return root
}
