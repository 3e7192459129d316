package main

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// holdsNothing reports whether a command can die at any moment without harm; see exit.HoldsNothing. Such a command
// holds no lock, runs no peer and no program, and writes no file. If it changes the cluster, the peer does the
// work. A command that is not named here gets all the time that it needs.
func holdsNothing(cmd *cobra.Command, args []string) bool {
	value := func(flag string) string { return cmd.Flag(flag).Value.String() }
	isOn := func(flag string) bool { return value(flag) == "true" }
	leavesNoFile := func(flag string) bool { return value(flag) == "" || isPipeOrDevice(value(flag)) }

	group, _, _ := strings.Cut(strings.TrimPrefix(cmd.CommandPath(), "conch "), " ")
	switch group {
	case "status", "peers", "remove", "restore", "prune", "jobs", "ui",
		"renew", "release", "leader", "note", "locks", "why", "history", "ask", "unlock",
		"config", "rules", "sim", "check", "explain",
		"version", "help", "completion", cobra.ShellCompRequestCmd:
		return true
	case "voters":
		return cmd.Name() != "init" && cmd.Name() != "recover"
	case "tls":
		return cmd.Name() == "show"
	case "invite": // A new secret cannot be shown again.
		return isOn("list") || isOn("revoke-all") || value("revoke") != ""
	case "backup":
		return len(args) == 1 && (args[0] == "-" || isPipeOrDevice(args[0]))
	case "cron":
		return isOn("check")
	case "play":
		return value("site") == ""
	case "compare":
		return !isOn("real") && leavesNoFile("chart")
	case "diagram", "trace":
		return cmd.HasSubCommands() || leavesNoFile("output")
	case "report":
		return leavesNoFile("output") && leavesNoFile("html")
	}
	return false
}

func isPipeOrDevice(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.Mode().IsRegular()
}
