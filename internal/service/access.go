package service

import (
	"cmp"
	"context"
	"fmt"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/internal/audit"
	"github.com/conchlock/conch/internal/rules"
	"github.com/conchlock/conch/view"
)

// access decides what a program may do at this peer, by the rules in force.
type access struct {
	rules func() *rules.Set   // nil: there are none, and everybody may do everything
	keep  func(audit.Refusal) // what was refused
	pins  *pins               // nil unless the cluster pins keys
}

// Obey has the server allow only what the rules do that are in force at each call. Keep is
// told what was refused; it must not block. Obey is called before the first Serve.
func (s *Server) Obey(inForce func() *rules.Set, keep func(audit.Refusal)) {
	s.access.rules, s.access.keep = inForce, keep
}

// who returns the identity of the program that makes a call. Without rules nobody asks.
func (a *access) who(ctx context.Context) rules.Identity {
	if a.rules == nil {
		return nil
	}
	return connOf(ctx).identity()
}

// allows says that somebody may do something with a lock.
func (a *access) allows(who rules.Identity, do rules.Action, lock string) bool {
	return a.rules == nil || a.rules().Allowed(who, do, lock)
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
	if a.rules == nil {
		return nil
	}
	who := a.who(ctx)
	if a.rules().Named(who) {
		return nil
	}
	name := who.String()
	a.keep(audit.Refusal{Who: name})
	return connect.NewError(connect.CodePermissionDenied, fmt.Sprintf("the rules of this peer do not let %s do anything", called(name)))
}

// begin checks the right of a call that may last. Its context ends with the call, with the server,
// and soon after the right is withdrawn.
func (a *access) begin(call, server context.Context, check func(context.Context) error) (context.Context, context.CancelFunc, error) {
	if err := check(call); err != nil {
		return nil, nil, err
	}
	ctx, cancel := untilClosed(call, server)
	if a.rules == nil {
		return ctx, cancel, nil
	}
	ctx, stop := rules.While(ctx, func() error { return check(call) })
	return ctx, func() { stop(); cancel() }, nil
}

// refused keeps a refusal, and returns it as an error.
func (a *access) refused(who rules.Identity, do rules.Action, lock string) error {
	name := who.String()
	a.keep(audit.Refusal{Who: name, What: do.String(), Lock: lock})
	return connect.NewError(connect.CodePermissionDenied, fmt.Sprintf("the rules of this peer do not let %s %s lock %q", called(name), phrase[do], lock))
}

// phrase is what somebody does to a lock.
var phrase = map[rules.Action]string{rules.See: "see", rules.Take: "take", rules.Ask: "ask the holder of", rules.End: "end a hold of"}

// called is how a program is called that may have no identity.
func called(name string) string {
	return cmp.Or(name, "programs without an identity")
}

// checkLook returns an error if the program may not look at a lock or, with an empty name, at
// any.
func (a *access) checkLook(ctx context.Context, lock string) error {
	if lock == "" {
		return a.checkNamed(ctx)
	}
	return a.check(ctx, rules.See, lock)
}

// show leaves out of a view the locks that the program may not see. A view of all locks then says
// so, whether any of those is in use or not.
func (a *access) show(ctx context.Context, lock string, v *view.View) {
	if a.rules == nil {
		return
	}
	set, who, seen := a.rules(), a.who(ctx), v.Locks
	if lock == "" && v.Incomplete == "" && !set.AllowedAll(who, rules.See) {
		v.Incomplete = "the rules of this peer hide some locks from you"
	}
	v.Locks = nil // others may have the same view
	for _, l := range seen {
		if set.Allowed(who, rules.See, l.Name) {
			v.Locks = append(v.Locks, l)
		}
	}
}
