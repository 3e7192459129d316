package settings

import (
	"context"
	"os"
	"time"

	"github.com/spf13/cobra"
)

// completeTime is how long somebody who has pressed the tabulator waits for names.
const completeTime = time.Second

// CompleteLocks completes the name of a lock by those that are held or wanted.
func CompleteLocks(cmd *cobra.Command, args []string, _ string) (names []string, _ cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveDefault
	}
	addr, _ := cmd.Flags().GetString("addr")
	file, _ := cmd.Flags().GetString("credential-file")
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() { // A terminal or a pipe would block.
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	c, err := (&Client{Addr: addr, credential: credentialFlag{file: file, cmd: cmd}, all: cmd.Flags()}).Dial()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), completeTime)
	defer cancel()
	v, _ := c.Look(ctx, "") // without an answer there are no names
	for _, l := range v.Locks {
		names = append(names, l.Name)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}
