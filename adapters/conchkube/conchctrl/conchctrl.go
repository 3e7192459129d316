// Package conchctrl makes a manager of controller-runtime elect its leader with a lock of Conch:
//
//	options := conchctrl.WithLeaderElection(ctrl.Options{Scheme: scheme}, peer, "my-controller", hostname)
//	manager, err := ctrl.NewManager(config, options)
//
// Package conchkube describes the timing of the election. This package is separate so that
// programs that only use client-go do not link controller-runtime.
package conchctrl

import (
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/conchlock/conch/adapters/conchkube"
)

// WithLeaderElection returns the options with leader election turned on, and with the lock that
// conchkube.New returns for the other arguments. Both settings are needed: without LeaderElection,
// controller-runtime ignores the lock, and every replica leads.
func WithLeaderElection(options manager.Options, peer conchkube.Peer, name, identity string) manager.Options {
	options.LeaderElection = true
	options.LeaderElectionResourceLockInterface = conchkube.New(peer, name, identity)
	return options
}
