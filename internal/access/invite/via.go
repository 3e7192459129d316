package invite

import (
	"errors"
	"fmt"
	"slices"

	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/access/secret"
	"github.com/conchlock/conch/internal/text/words"
)

// MaxVia is the largest number of addresses that an operator may give with --via.
const MaxVia = 3

// ParseVia reads the value of --via: a list of addresses, or "" for none. Each is
// HOST:PORT, or HOST with a default port.
func ParseVia(text, port string) (addrs []string, err error) {
	hosts := words.Split(text)
	switch {
	case text == "":
		return nil, nil
	case Looks(text) || secret.In(text):
		return nil, errors.New("a secret was given in place of an address")
	case len(hosts) == 0:
		return nil, errors.New("the list has no address")
	case len(hosts) > MaxVia:
		return nil, fmt.Errorf("give at most %d addresses", MaxVia)
	}
	for _, host := range hosts {
		addr := WithPort(host, port)
		if err := discovery.CheckAddr(addr); err != nil {
			return nil, err
		}
		addrs = append(addrs, addr)
	}
	return addrs, nil
}

// Prefer returns the first addresses and then the others, without duplicates, and at most limit of them.
func Prefer(first, others []string, limit int) (addrs []string) {
	for _, addr := range slices.Concat(first, others) {
		if len(addrs) < limit && !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}

// EncodeVia returns an invitation with the members of --via to ask first. Any address is safe, because
// a joiner recognizes the cluster by its CA. That cluster exists, so a founding file no longer founds
// one. Text that is no invitation is returned as it is.
func EncodeVia(text, via string) (string, error) {
	addrs, err := ParseVia(via, DefaultPort)
	i, unfit := Parse(text)
	if len(addrs) == 0 || unfit != nil {
		return text, err
	}
	if i.Addrs = Prefer(addrs, i.Addrs, MaxAddrs); i.Founds() {
		i.kind = reusable
	}
	return i.Encode(), nil
}
