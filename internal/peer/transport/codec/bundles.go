package codec

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/conchlock/conch/algo/relay"
)

func renewAll(c *Coder, m relay.RenewAll) relay.RenewAll {
	number(c, 1, "bundle", &m.Bundle)
	number(c, 2, "version", &m.Version)
	number(c, 3, "base", &m.Base)
	serials(c, 4, "left", &m.Left)
	repeated(c, 5, "joined", &m.Joined, relay.MaxMembers, bundleMember)
	sorted(c, "joined", m.Joined, func(m relay.Member) uint64 { return m.Serial })
	instant(c, 6, "now", &m.Now)
	return m
}

func bundleMember(c *Coder, m relay.Member) relay.Member {
	number(c, 1, "serial", &m.Serial)
	required(c, 2, "lock", &m.Lock, lock)
	required(c, 3, "term", &m.Term, stamp)
	number(c, 4, "number", &m.Number)
	optional(c, 5, "share", &m.Share, part)
	optional(c, 6, "ticket", &m.Ticket, ticket)
	return m
}

func renewedAll(c *Coder, m relay.RenewedAll) relay.RenewedAll {
	number(c, 1, "bundle", &m.Bundle)
	number(c, 2, "version", &m.Version)
	required(c, 3, "lease", &m.Lease, lease)
	serials(c, 4, "except", &m.Except)
	instant(c, 5, "now", &m.Now)
	return m
}

func serials(c *Coder, id protowire.Number, name string, list *[]uint64) {
	if c.decodes && c.has(id) || len(*list) > 0 {
		required(c, id, name, list, packed)
	}
	sorted(c, name, *list, itself)
}
