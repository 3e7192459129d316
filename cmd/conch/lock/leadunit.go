package lock

import (
	"path/filepath"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/conchlock/conch/cmd/conch/exit"
)

// checkUnits refuses a leader's command that leaves all its work to systemd. The unit would keep running
// after a handover, and with systemctl --wait not even an early exit would show that.
//
// A command that also runs something else only gets a warning, because its unit may be a local helper.
func checkUnits(t teller, words []string, shell bool) error {
	if shell {
		words = []string{"sh", "-c", strings.Join(words, " ")}
	}
	commands := simpleCommands(words)
	if !slices.ContainsFunc(commands, startsUnit) {
		return nil
	}

	if len(slices.DeleteFunc(commands, startsUnit)) == 0 {
		return exit.Usage("Conch cannot stop a systemd unit, so the unit would soon run on every machine. " +
			"Put conch lead into the unit's ExecStart instead, before the service's own command; see docs/leaders.md")
	}
	t.say("Conch cannot stop a systemd unit. If the unit must run on only one machine, put conch lead into its ExecStart instead")
	return nil
}

// simpleCommands returns the programs that a command runs, each with its arguments. It looks through
// sudo, exec and sh -c, but reads no script and expands nothing.
func simpleCommands(words []string) [][]string {
	if len(words) == 0 {
		return nil
	}
	switch filepath.Base(words[0]) {
	case "sudo", "exec":
		return simpleCommands(skipFlags(words[1:], "-u", "--user", "-g", "--group"))
	case "sh", "bash", "dash":
		if len(words) > 2 && words[1] == "-c" {
			return commandsInLine(words[2])
		}
	}
	return [][]string{words}
}

// commandsInLine is simpleCommands for a line of the shell. It returns nil if it cannot parse the line.
func commandsInLine(line string) (commands [][]string) {
	file, err := syntax.NewParser().Parse(strings.NewReader(line), "")
	if err != nil {
		return nil
	}

	for node := range syntax.Preorder(file) {
		call, ok := node.(*syntax.CallExpr)
		if !ok {
			continue
		}
		var words []string
		for _, arg := range call.Args {
			words = append(words, strings.Trim(line[arg.Pos().Offset():arg.End().Offset()], `"'`))
		}
		commands = append(commands, simpleCommands(words)...)
	}
	return commands
}

// startsUnit reports whether a simple command is systemctl start or systemctl restart.
func startsUnit(words []string) bool {
	if filepath.Base(words[0]) != "systemctl" {
		return false
	}
	args := skipFlags(words[1:], "-H", "--host", "-M", "--machine", "-C", "--capsule", "--job-mode", "-o", "--output", "-n", "--lines")
	return len(args) > 0 && (args[0] == "start" || args[0] == "restart")
}

// skipFlags drops the flags at the start of some arguments. Those in withValue take the next argument, too.
func skipFlags(args []string, withValue ...string) []string {
	for len(args) > 0 && strings.HasPrefix(args[0], "-") {
		if slices.Contains(withValue, args[0]) && len(args) > 1 {
			args = args[1:]
		}
		args = args[1:]
	}
	return args
}
