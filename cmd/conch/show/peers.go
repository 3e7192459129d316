// Package show writes for people what a peer says of itself, of the others and of locks.
package show

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/age"
	"github.com/conchlock/conch/view"
)

// Status writes the health of a peer, who is there, and all locks.
func Status(out io.Writer, s *conch.Status, v *view.View) error {
	fmt.Fprintf(out, "peer %s of cluster %s, %s, for %s\n", s.Name, s.Cluster, s.Algorithm, Age(v.At.Sub(s.Since)))
	health(out, s)
	for _, w := range v.Warnings {
		fmt.Fprintf(out, "WARNING: %s\n", w)
	}
	fmt.Fprintln(out)
	if err := Peers(out, s, v.At); err != nil {
		return err
	}
	fmt.Fprintln(out)
	Locks(out, v)
	return nil
}

// health writes whether a peer is ready, and warns of the voters that do not vote.
func health(out io.Writer, s *conch.Status) {
	h := s.Health
	if !h.Ready {
		fmt.Fprintf(out, "NOT READY: %s\n", h.Reason)
	}
	if !h.Ready && !h.Majority { // The reason names all voters that are missing.
		if h.Local {
			fmt.Fprintf(out, "this is %s\n", h.Summary())
		}
		return
	}
	fmt.Fprintf(out, "locks can be acquired: %s\n", s.Summary())
	for _, v := range h.Voters {
		switch {
		case v.Votes || v.Name == s.Name:
		case v.State == view.MemberDown:
			fmt.Fprintf(out, "WARNING: voter %s is down: %s\n", v.Name, cmp.Or(v.Reason, "it is not connected"))
		default:
			fmt.Fprintf(out, "WARNING: voter %s does not vote: %s\n", v.Name, v.Reason)
		}
	}
	for _, warning := range h.Warnings {
		fmt.Fprintf(out, "WARNING: %s\n", warning)
	}
}

// unlinkedRemark explains the state of a peer without a vote at another such peer.
const unlinkedRemark = "no link is needed; a voter knows whether it is up"

// Peers writes a table of what a peer knew at that time.
func Peers(out io.Writer, s *conch.Status, at time.Time) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	certificate := func(string) string { return "" } // a column that only clusters with TLS have
	if !s.CertificateEnds.IsZero() {
		certificate = func(text string) string { return text + "\t" }
	}
	fmt.Fprintf(w, "PEER\tSTATE\tSINCE\tROLE\tINCARNATION\tADDRESS\tROUND TRIP\t%s\n", certificate("CERTIFICATE UNTIL"))
	row := func(p *conch.PeerStatus, state, trip, remark string) {
		incarnation := "-"
		if p.Incarnation > 0 {
			incarnation = fmt.Sprint(p.Incarnation)
		}
		if slices.ContainsFunc(s.Health.Voters, func(v view.Voter) bool { return v.Name == p.Name && v.State == view.MemberWiped }) {
			state = string(view.MemberWiped)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s%s\n", p.Name, state, Age(at.Sub(p.Since)), role(p.Voter), incarnation, cmp.Or(p.Addr, "-"), trip, certificate(until(p)), remark)
	}
	remark := "this peer"
	if s.Gossip != "" {
		remark += ", found at " + s.Gossip
	}
	if s.Abstains > 0 {
		remark += fmt.Sprintf("; has just started: grants nothing for another %s", s.Abstains.Round(time.Millisecond))
	}
	row(&everybody(s)[0], "up", "-", remark)
	for _, p := range s.Peers {
		state, trip := "down", "-"
		var remarks []string
		if p.Up {
			state = "up"
		} else if p.Reason != "" {
			remarks = append(remarks, p.Reason)
		}
		if p.Suspected != "" {
			remarks = append(remarks, "suspected: "+p.Suspected)
		}
		if p.RoundTrip > 0 {
			trip = p.RoundTrip.Round(time.Microsecond).String()
		}
		row(&p, state, trip, strings.Join(remarks, "; "))
	}
	for _, p := range s.Unlinked {
		remark := unlinkedRemark
		if p.Suspected != "" {
			remark = "suspected: " + p.Suspected
		}
		row(&p, "unlinked", "-", remark)
	}
	return w.Flush()
}

// until says until when the certificate of a peer is valid.
func until(p *conch.PeerStatus) string {
	switch {
	case p.CertificateEnds.Year() >= 9999: // RFC 5280, 4.1.2.5
		return "no expiry"
	case !p.CertificateEnds.IsZero():
		return p.CertificateEnds.Local().Format(time.DateOnly)
	case p.Up:
		return "not encrypted"
	}
	return "-"
}

// everybody lists the peer that was asked, and then the others.
func everybody(s *conch.Status) []conch.PeerStatus {
	self := conch.PeerStatus{Name: s.Name, Addr: s.Addr, Voter: s.Voter, Incarnation: s.Incarnation, Up: true, Since: s.Since, CertificateEnds: s.CertificateEnds}
	return append([]conch.PeerStatus{self}, s.Peers...)
}

func role(voter bool) string {
	if voter {
		return "voter"
	}
	return "no vote"
}

// Age says for how long something has been so, roughly.
func Age(d time.Duration) string { return age.Format(d) }
