package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/peer/node/memostore"
	"github.com/conchlock/conch/internal/text/lockname"
	"github.com/conchlock/conch/view"
)

// access decides what a program may do at this peer, by its credential and the rules in force.
type access struct {
	rules func() *rules.Set   // It always returns nil if the peer has no rules.
	keep  func(audit.Refusal) // what was refused
	pins  *pins               // nil unless the cluster pins keys

	trustsSocket bool // See TrustSocket.
}

// unruled returns the access of a peer that has no rules, and keeps no refusals.
func unruled() access {
	return access{rules: func() *rules.Set { return nil }, keep: func(audit.Refusal) {}}
}

// Obey has the server allow only what the rules do that are in force at each call. Keep is
// told what was refused; it must not block. Obey is called before the first Serve.
func (s *Server) Obey(inForce func() *rules.Set, keep func(audit.Refusal)) {
	s.access.rules, s.access.keep = inForce, keep
}

// who returns the identity of the program that makes a call. Without rules, all programs are alike
// unless they have limited credentials.
func (a *access) who(ctx context.Context) rules.Identity {
	who := connOf(ctx).identity()
	if a.rules() == nil && who.Rights() == nil {
		return rules.Identity{}
	}
	return who
}

// allows says that somebody may do something with a lock.
func (a *access) allows(who rules.Identity, do rules.Action, lock string) bool {
	return a.rules().Allowed(who, do, lock)
}

// allowsAll says that somebody may do something with every lock.
func (a *access) allowsAll(who rules.Identity, do rules.Action) bool {
	return a.rules().AllowedAll(who, do)
}

// check returns an error if the program that makes a call may not do that.
func (a *access) check(ctx context.Context, do rules.Action, lock string) error {
	if who := a.who(ctx); !a.allows(who, do, lock) {
		return a.refused(who, do, lock)
	}
	return nil
}

// checkNamed returns an error if there is nothing that the program may do. Then it learns
// nothing either.
func (a *access) checkNamed(ctx context.Context) error {
	who := a.who(ctx)
	if a.rules().Named(who) {
		return nil
	}
	a.keep(audit.Refusal{Who: who.String()})
	return denied(who, who.Rights().AllowAny(), "do anything")
}

// begin checks the right of a call that may last. Its context ends with the call, with the server,
// and soon after the right is withdrawn.
func (a *access) begin(call, server context.Context, check func(context.Context) error) (context.Context, context.CancelFunc, error) {
	if err := check(call); err != nil {
		return nil, nil, err
	}
	ctx, cancel := untilClosed(call, server)
	if a.rules() == nil { // The rights of a credential never change.
		return ctx, cancel, nil
	}
	ctx, stop := rules.While(ctx, func() error { return check(call) })
	return ctx, func() { stop(); cancel() }, nil
}

// refused keeps a refusal, and returns it as an error.
func (a *access) refused(who rules.Identity, do rules.Action, lock string) error {
	a.keep(audit.Refusal{Who: who.String(), What: do.String(), Lock: lock})
	return denied(who, who.Rights().Allow(do, lock), fmt.Sprintf("%s lock %q", phrase[do], lock))
}

// denied returns the error for a refusal. It blames the rules only if the credential allows the call.
func denied(who rules.Identity, credentialAllows bool, what string) error {
	if credentialAllows {
		return connect.NewError(connect.CodePermissionDenied, fmt.Sprintf("the rules of this peer do not let %s %s", called(who.String()), what))
	}
	return connect.NewError(connect.CodePermissionDenied, fmt.Sprintf(
		"the credential of %s does not let it %s (its rights: %s); for other rights, get a new one with conch invite --client", who, what, who.Rights()))
}

// phrase is what somebody does to a lock.
var phrase = map[rules.Action]string{rules.See: "see", rules.Take: "take", rules.Ask: "ask the holder of", rules.End: "end a hold of"}

// called is how a program is called that may have no identity.
func called(name string) string {
	return cmp.Or(name, "programs without an identity")
}

// checkLook returns an error if the program may not look at a lock or, with an empty name, at
// any. The view of the probe's lock needs no more rights than that of all locks, because show hides
// the same from both.
func (a *access) checkLook(ctx context.Context, lock string) error {
	if lock == "" || lock == lockname.Probe {
		return a.checkNamed(ctx)
	}
	return a.check(ctx, rules.See, lock)
}

// show leaves out of a view the locks that the program may not see. A view of all locks then says
// so, whether any of those is in use or not.
func (a *access) show(ctx context.Context, lock string, v *view.View) {
	set, who, seen := a.rules(), a.who(ctx), v.Locks
	if set.AllowedAll(who, rules.See) {
		return
	}
	switch {
	case lock != "" || v.Incomplete != "":
	case who.Rights().AllowAll(rules.See):
		v.Incomplete = "the rules of this peer hide some locks from you"
	default:
		v.Incomplete = "your credential lets you see only some locks"
	}
	v.Warnings = slices.Clone(v.Warnings) // others may have the same view
	for i := range v.Warnings {
		v.Warnings[i].Text = memostore.WithoutNames(v.Warnings[i].Text)
	}
	v.Locks = nil
	for _, l := range seen {
		if set.Allowed(who, rules.See, l.Name) {
			v.Locks = append(v.Locks, l)
		}
	}
}
