package show

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/view"
)

// Invitations writes the open invitations and the credentials of clients.
func Invitations(out io.Writer, list []view.Invitation) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(out, "There are no open invitations and no clients.")
		return err
	}
	const layout = "2006-01-02 15:04 MST"
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "ID\tADMITS\tCREATED\tEXPIRES\tFIRST ADDRESSES\tRIGHTS")
	for _, i := range list {
		expires := "when revoked"
		if !i.Expires.IsZero() {
			expires = i.Expires.In(time.Local).Format(layout)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", i.ID, admits(i), i.Created.In(time.Local).Format(layout), expires, addrsOf(i), rightsOf(i))
	}
	err := w.Flush()
	for _, i := range list {
		Stale(Fit(out), i)
	}
	return err
}

// Stale writes the warning of an invitation or a credential, if it has one.
func Stale(out io.Writer, i view.Invitation) {
	what := "invitation " + i.ID
	if i.Client != "" {
		what = fmt.Sprintf("credential %s of %s", i.ID, i.Client)
	}
	if i.Warning != "" {
		fmt.Fprintf(out, "WARNING: the %s %s\n", what, i.Warning)
	}
}

func addrsOf(i view.Invitation) string {
	switch quoted := strconv.Quote(i.Addrs); {
	case i.Client == "" && !i.Reusable:
		return "-"
	case i.Addrs == "":
		return "unknown"
	case quoted != `"`+i.Addrs+`"`: // Nothing has checked this text.
		return quoted
	}
	return i.Addrs
}

func rightsOf(i view.Invitation) string {
	switch {
	case i.Client == "":
		return "full control"
	case i.Limit == nil:
		return "unlimited"
	}
	limit, _ := rights.New(i.Limit.Rights, i.Limit.Locks)
	if limit == nil {
		return "limited; see conch rules check --credential-file"
	}
	return limit.String()
}

func admits(i view.Invitation) string {
	switch {
	case i.Client != "":
		return "client " + i.Client
	case i.Reusable:
		return "any number of machines"
	case i.Uses == 1:
		return "1 machine"
	}
	return fmt.Sprintf("%d machines", i.Uses)
}

// Removed writes that a machine is no longer a member, and by which ways it could still return.
func Removed(out io.Writer, r view.Removed) error {
	var text strings.Builder
	all, one := r.Name, r.Name
	if len(r.Names) > 1 {
		fmt.Fprintf(&text, "%s are no longer members (version %d).\n", words.List(r.Names), r.Version)
		all, one = "the removed machines", "one of the removed machines"
	} else {
		fmt.Fprintf(&text, "%s is no longer a member (version %d).\n", r.Name, r.Version)
	}
	if r.NewCA {
		fmt.Fprintln(&text, "The CA is replaced, and all invitations and credentials are revoked. Give each remote client a new credential: conch invite --client NAME")
	}
	if len(r.Unaware) > 0 {
		fmt.Fprintf(&text, "These members do not know yet, and accept %s until they hear from another member: %s. If you do not trust %s, block it at the firewall.\n",
			all, words.List(r.Unaware), one)
	}
	for _, id := range r.Reusable {
		fmt.Fprintf(&text, "If %s has the reusable invitation %s, it can join again. To prevent that: conch invite --revoke %[2]s\n", one, id)
	}
	_, err := io.WriteString(out, text.String())
	return err
}
