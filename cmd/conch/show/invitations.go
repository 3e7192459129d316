package show

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/conchlock/conch/internal/rights"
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
	fmt.Fprintln(w, "ID\tADMITS\tCREATED\tEXPIRES\tRIGHTS")
	for _, i := range list {
		expires := "when revoked"
		if !i.Expires.IsZero() {
			expires = i.Expires.In(time.Local).Format(layout)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", i.ID, admits(i), i.Created.In(time.Local).Format(layout), expires, rightsOf(i))
	}
	return w.Flush()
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
	fmt.Fprintf(&text, "%s is no longer a member (version %d).\n", r.Name, r.Version)
	if r.NewCA {
		fmt.Fprintln(&text, "The CA is replaced, and all invitations and credentials are revoked. Give each remote client a new credential: conch invite --client NAME")
	}
	if len(r.Unaware) > 0 {
		fmt.Fprintf(&text, "These members do not know yet, and accept %s until they hear from another member: %s. If you do not trust %[1]s, block it at the firewall.\n",
			r.Name, strings.Join(r.Unaware, ", "))
	}
	for _, id := range r.Reusable {
		fmt.Fprintf(&text, "If %s has the reusable invitation %s, it can join again. To prevent that: conch invite --revoke %[2]s\n", r.Name, id)
	}
	_, err := io.WriteString(out, text.String())
	return err
}
