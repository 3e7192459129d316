package join

import (
	"cmp"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/state"
)

// A local cluster has one member for good. Nothing in its state depends on the machine's name or network.

const (
	// LocalName is the default name of the member of a local cluster.
	LocalName = "local"
	// localListen lets the system choose a port at each start, because no other peer has to find it.
	localListen = "127.0.0.1:0"
	// localAddr is the address that the configuration requires of each member. Nobody dials it.
	localAddr = "127.0.0.1:" + invite.DefaultPort
)

// foundLocal makes the disk that of a local cluster. It does not listen for an earlier cluster first:
// a local one does not take over an address, and promises nothing to other machines.
func (e *entrant) foundLocal() error {
	if err := e.refuseAddresses(); err != nil {
		return err
	}
	e.Policy.WantVoters, e.Policy.ReplaceAfter = 1, 0
	e.keys = keys{
		Info: Info{Name: e.keys.Name, Addr: localAddr, Listen: localListen, ClientAddr: clientAddr(e.ClientAddr, localAddr), Local: true},
		Key:  privateKey{certs.NewKey()},
		Past: e.keys.Past,
	}
	return e.found(privateKey{certs.NewKey()}, nil, 0)
}

// checkLocal refuses a start that would open a local cluster to other machines.
func (e *entrant) checkLocal() error {
	switch {
	case e.keys.Local != e.config.Local():
		return refuse("Dir", "%s is damaged: it disagrees with %s about whether the cluster is local", File, state.File)
	case !e.keys.Local:
		return nil
	case e.Invitation != "":
		return refuse("Invitation", "this machine has a local cluster: to join another one, end it with conch leave first")
	}
	return e.refuseAddresses()
}

func (e *entrant) refuseAddresses() error {
	if cmp.Or(e.Listen, e.Advertise) == "" {
		return nil
	}
	field := "Listen"
	if e.Listen == "" {
		field = "Advertise"
	}
	return refuse(field, "a local cluster has no other peers, and listens only on the loopback: give no address")
}

func errLocal() error {
	return refuseChange("this cluster is local, and admits no machines. For a cluster of several machines, end it with conch leave, and run conch init")
}
