package rules

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/sys/accounts"
)

// Identity is who a program has proven to be. It is zero if nobody vouches for the program.
type Identity struct {
	names  []string       // as the rules have them, KIND:NAME: first its own, and then its groups
	rights *rights.Rights // of its credential
}

// anyone is who everybody is, also without an identity.
const anyone = "anyone"

// Kinds of names.
const (
	kindUser    = "user"    // on the peer's machine; in an Identity with its number
	kindGroup   = "group"   // likewise
	kindProgram = "program" // in a certificate
	kindPeer    = "peer"    // likewise
)

var kinds = []string{kindUser, kindGroup, kindProgram, kindPeer}

// User returns the identity of a process, by the numbers of its user and groups.
func User(uid uint32, groups []uint32) Identity {
	who := named(kindUser + ":" + strconv.FormatUint(uint64(uid), 10))
	for _, gid := range groups {
		who.names = append(who.names, kindGroup+":"+strconv.FormatUint(uint64(gid), 10))
	}
	return who
}

// Program returns the identity of a program that has proven its name by a certificate.
func Program(name string) Identity { return named(kindProgram + ":" + name) }

// Peer returns the identity of whoever has proven by a certificate to be a peer.
func Peer(name string) Identity { return named(kindPeer + ":" + name) }

func named(name string) Identity { return Identity{names: []string{name}} }

// Within returns the identity of the same program when its credential has these rights.
func (i Identity) Within(limit *rights.Rights) Identity { return Identity{i.names, limit} }

// Rights returns those of the program's credential, or nil if it has no limited credential.
func (i Identity) Rights() *rights.Rights { return i.rights }

// Anonymous reports whether nobody vouches for the program.
func (i Identity) Anonymous() bool { return len(i.names) == 0 }

// own returns the program's own name, or "" if it is anonymous.
func (i Identity) own() string {
	if i.Anonymous() {
		return ""
	}
	return i.names[0]
}

// Root reports whether the program runs as root on the peer's machine.
func (i Identity) Root() bool { return i.own() == kindUser+":0" }

// Local reports whether the program runs as a user of the peer's machine.
func (i Identity) Local() bool { return strings.HasPrefix(i.own(), kindUser+":") }

// PeerName returns the name in a peer's certificate. It reports false for any other identity.
func (i Identity) PeerName() (algo.PeerName, bool) {
	name, ok := strings.CutPrefix(i.own(), kindPeer+":")
	return algo.PeerName(name), ok
}

// Same says that two programs are of the same user, or have the same name and rights.
func (i Identity) Same(other Identity) bool {
	return i.own() == other.own() && i.rights.Encode() == other.rights.Encode()
}

// String returns how people know it: as user:anna, not by number. It is empty if there is no
// identity.
func (i Identity) String() string { return readable(i.own()) }

// Groups returns the groups of a user, as people know them.
func (i Identity) Groups() (groups []string) {
	for n := 1; n < len(i.names); n++ {
		groups = append(groups, readable(i.names[n]))
	}
	return groups
}

// readable returns a name of an identity with the user's or group's name, if it is known.
func readable(name string) string {
	kind, id, _ := strings.Cut(name, ":")
	var known string
	switch kind {
	case kindUser:
		known = accounts.Name(accounts.User, id)
	case kindGroup:
		known = accounts.Name(accounts.Group, id)
	}
	if known == "" || algo.CheckText("name", known) != nil {
		return name
	}
	return kind + ":" + known
}

// Lookup finds the number of a user or group of this machine by its name. The error is
// errUnknown if there is none of that name.
type Lookup func(kind, name string) (id string, err error)

var (
	// errUnknown says that this machine knows no such user or group.
	errUnknown = accounts.ErrUnknown
	// errNobody says that no program can have a name.
	errNobody = errors.New("matches nobody")
	// ErrLookup says that it cannot tell now, because its directory of users does not answer,
	// say. The same rules may be correct later.
	ErrLookup = errors.New("the users of this machine cannot be looked up")
)

// OnMachine is the Lookup of this machine.
func OnMachine(kind, name string) (id string, err error) {
	if kind == kindGroup {
		return accounts.ID(accounts.Group, name)
	}
	return accounts.ID(accounts.User, name)
}

// Named returns the identity that a program has which a rule would name so: for a user of
// this machine, with the groups that the system lists.
func Named(typed string) (Identity, error) {
	name, err := principal(typed, OnMachine)
	switch {
	case errors.Is(err, errUnknown):
		return Identity{}, fmt.Errorf("%s is not known on this machine", typed)
	case err != nil:
		return Identity{}, err
	case name == anyone:
		return Identity{}, nil
	}
	who := named(name)
	if kind, id, _ := strings.Cut(name, ":"); kind == kindUser {
		groups, err := accounts.Groups(id)
		if err != nil {
			return Identity{}, fmt.Errorf("the groups of %s: %w", typed, err)
		}
		for _, gid := range groups {
			who.names = append(who.names, kindGroup+":"+gid)
		}
	}
	return who, nil
}

// principal returns a name of a file as an Identity has it.
func principal(typed string, lookup Lookup) (string, error) {
	if strings.ToLower(typed) == anyone {
		return anyone, nil
	}
	kind, name, found := strings.Cut(typed, ":")
	kind = strings.ToLower(kind) // Only the name keeps its letter case.
	switch {
	case typed == "*":
		return "", errors.New(`write "anyone" for everybody`)
	case !found || !slices.Contains(kinds, kind):
		return "", fmt.Errorf(`%q: write user:NAME, group:NAME, program:NAME, peer:NAME or anyone`, typed)
	case strings.TrimSpace(name) != name || name == "":
		return "", fmt.Errorf("%q: write the name right after the colon, as in %s:NAME", typed, kind)
	case kind == kindProgram || kind == kindPeer:
		return kind + ":" + name, checkCertified(certs.Identity{Kind: certs.Kind(kind), Name: name})
	}
	if id, err := strconv.ParseUint(name, 10, 32); err == nil {
		return kind + ":" + strconv.FormatUint(id, 10), nil
	}
	id, err := lookup(kind, name)
	switch {
	case errors.Is(err, errUnknown):
		return "", err
	case err != nil:
		return "", fmt.Errorf("%s: %w: %w", typed, ErrLookup, err)
	}
	return kind + ":" + id, nil
}

// checkCertified returns errNobody, with what to write instead, if no certificate can have a name.
func checkCertified(id certs.Identity) error {
	err := id.Check()
	switch {
	case err == nil:
		return nil
	case strings.Contains(id.Name, "*"):
		err = errors.New(`a * stands only for locks; list the names, or write "anyone"`)
	case strings.Contains(id.Name, ","):
		err = fmt.Errorf(`write several names as a list, as in ["%[1]s:a", "%[1]s:b"]`, id.Kind)
	case strings.Contains(id.Name, "/"):
		err = errors.New("write only the name, as conch tls show prints it")
	}
	return fmt.Errorf("%q %w: %w", string(id.Kind)+":"+id.Name, errNobody, err)
}
