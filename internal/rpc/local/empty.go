package local

import (
	"fmt"
	"os"

	"github.com/conchlock/conch/internal/access/credential"
)

// An empty setting usually comes from a secret or a variable that is missing. The peer of this machine may
// be of another cluster than the one that was meant, so no client falls back to it.

// NamedInEnvironment reports whether the environment has an address or a credential.
func NamedInEnvironment() bool { return os.Getenv(AddrEnv) != "" || credential.InEnvironment() }

// EmptyVariables lists the variables that would name a peer, but are set to nothing.
func EmptyVariables() (names []string) {
	for _, name := range []string{credential.Env, credential.FileEnv, AddrEnv} {
		if value, set := os.LookupEnv(name); set && value == "" {
			names = append(names, name)
		}
	}
	return names
}

// CheckVariables returns an error if a variable is empty and no other names a peer. It is for a client that
// was given neither an address nor a credential.
func CheckVariables() error {
	if empty := EmptyVariables(); len(empty) > 0 && !NamedInEnvironment() {
		return EmptyError("$" + empty[0])
	}
	return nil
}

// EmptyError returns the error about an empty variable or flag.
func EmptyError(setting string) error {
	return fmt.Errorf("%s is empty: give it a value. To use the peer of this machine, remove it, or set $%s to that peer's address", setting, AddrEnv)
}
