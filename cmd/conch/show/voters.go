package show

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/conchlock/conch/view"
)

// Voters writes the configuration of a cluster, and how its members are.
func Voters(out io.Writer, v *view.Voters) error {
	fmt.Fprintf(out, "version %d, TTL %s: %s\n\n", v.Version, v.TTL, tolerance(v))
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PEER\tROLE\tSTATE\tADDRESS\t")
	for _, m := range v.Members {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", m.Name, role(m.Voter), m.State, cmp.Or(m.Addr, "-"), strings.Join(remarks(v, m), "; "))
	}
	if v.Undecided {
		fmt.Fprintf(w, "\nVersion %d was proposed, and may still come into force. If its command has ended, repeat it.\n", v.Version+1)
	}
	if v.Fixed != "" {
		fmt.Fprintf(w, "\nThe voters are fixed: %s.\n", v.Fixed)
	}
	return w.Flush()
}

// tolerance says how many voters can vote, and how many more may fail.
func tolerance(v *view.Voters) string {
	up, all := 0, 0
	for _, m := range v.Members {
		if m.Voter {
			all++
		}
		if m.Voter && m.State == view.MemberUp {
			up++
		}
	}
	text := fmt.Sprintf("%d of %d voters are up", up, all)
	switch {
	case v.Survives < 0:
		return text + ", which is NO MAJORITY"
	case v.Survives == 0:
		return text + ", and the cluster survives NO failure"
	case v.Survives == 1:
		return text + ", and the cluster survives 1 failure"
	}
	return fmt.Sprintf("%s, and the cluster survives %d failures", text, v.Survives)
}

func remarks(v *view.Voters, m view.Member) (list []string) {
	if m.Name == v.Peer {
		list = append(list, "this peer")
	}
	switch {
	case m.State == view.MemberDown:
		list = append(list, m.Reason)
	case m.State == view.MemberUnlinked:
		list = append(list, unlinkedRemark)
	case m.State == view.MemberWiped:
		list = append(list, fmt.Sprintf("its directory is new: run conch voters replace %s %[1]s", m.Name))
	case m.Version != v.Version:
		list = append(list, fmt.Sprintf("at version %d", m.Version))
	}
	return list
}
