package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/cmd/conch/lock/background"
	"github.com/conchlock/conch/cmd/conch/settings"
)

// topic is a page of conch help that is about no single command. It describes flags that few
// people need, and the help of a client command refers to it instead of listing them.
type topic struct {
	name, short, text string
	flags             []string
}

func topics() []topic {
	return []topic{{
		name: "certificates", short: "Flags for using a peer on another machine",
		text: "A command needs no certificate to use the Unix socket of the peer on its machine. To\n" +
			"connect to a peer at HOST:PORT, it needs a credential from conch invite --client. If the\n" +
			"peers were set up by hand, it needs a client certificate instead; see conch tls.\n\n" +
			"Every command that has --addr accepts these flags.",
		flags: append([]string{"credential-file"}, settings.TLSFlags()...),
	}, {
		name: "embedded", short: "Flags for taking a lock without a running peer",
		text: "With --name, conch lock, conch hold and conch lead start a peer of their own, which runs\n" +
			"for as long as they do. Commands that run at the same time share it. The flags are those\n" +
			"of conch peer, and --ttl then is the TTL of the cluster, 5s by default:\n\n" +
			"  conch lock report --name a --peers-file peers.txt --tls-cert a.pem -- ./report.sh\n\n" +
			"Without a certificate, a peer that other machines can reach needs --plain-text.\n\n" +
			"Without --name, the commands use the running peer, and refuse flags that describe another\n" +
			"cluster.",
		flags: background.EmbeddedFlags(),
	}, {
		name: "values", short: "How to write durations and paths",
		text: "A duration is a number of seconds, or has units: 500ms, 30s, 10m, 2h, 7d, 1h30m. A day has\n" +
			"24 hours. Only conch diagram reads a plain number as milliseconds.\n\n" +
			"In a path, a leading ~/ is the home directory. Conch does not expand variables.\n\n" +
			"An empty value turns a setting off or selects its default. Conch warns about it, because\n" +
			"the usual cause is a shell variable that is not set.\n\n" +
			"The same rules apply to the keys of a configuration file.",
	}}
}

// covers reports whether the help of a command leaves a flag to this topic. Only a client command with
// all of the topic's flags does: in another command, a flag of the same name means something else.
func (t topic) covers(cmd *cobra.Command, f *pflag.Flag) bool {
	lacks := func(name string) bool { return cmd.Flag(name) == nil }
	return slices.Contains(t.flags, f.Name) && !lacks("addr") && !slices.ContainsFunc(t.flags, lacks)
}

// page returns the whole text of the topic, with the flags as conch lock has them.
func (t topic) page(root *cobra.Command) string {
	text := fit(t.text, helpWidth()) + "\n"
	cmd, _, err := root.Find([]string{"lock"})
	if err != nil || len(t.flags) == 0 {
		return text
	}
	return text + "\nFlags:\n" + listFlags(pick(cmd, t.flags))
}

// topicList lists the topics that belong to a command. The root has all of them.
func topicList(cmd *cobra.Command) string {
	var list strings.Builder
	for _, t := range topics() {
		belongs := !cmd.HasParent()
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { belongs = belongs || t.covers(cmd, f) })
		if belongs {
			fmt.Fprintf(&list, "\n  conch help %-13s %s", t.name, t.short)
		}
	}
	if list.Len() == 0 {
		return ""
	}
	return "\n\nMore help:" + list.String()
}
