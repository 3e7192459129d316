package msg

import "github.com/conchlock/conch/algo"

// Life is one incarnation of a peer.
type Life struct {
	Peer        algo.PeerName
	Incarnation algo.Incarnation
}

// Newborn says that these incarnations, one of every peer, have known no earlier
// incarnation of its sender. The sender's own is among them. It is about no
// single lock.
type Newborn struct{ To []Life }

// Kind implements algo.Message.
func (Newborn) Kind() string { return "newborn" }

// AppendFields implements algo.Message.
func (m Newborn) AppendFields(dst []algo.Field) []algo.Field {
	for _, l := range m.To {
		dst = number(dst, string(l.Peer), uint64(l.Incarnation))
	}
	return dst
}

// Farewell says that its sender stops. It stands for a LEFT for each of its sharers above Doubt,
// whatever the lock.
type Farewell struct{ Doubt algo.Token }

// Kind implements algo.Message.
func (Farewell) Kind() string { return "farewell" }

// AppendFields implements algo.Message.
func (m Farewell) AppendFields(dst []algo.Field) []algo.Field {
	return number(dst, "doubt", uint64(m.Doubt))
}

// Legacy implements algo.Extended.
func (Farewell) Legacy() algo.Message { return nil }

// Adopted says that its sender is in this version from here on. It is about no single lock. A link
// on which there was none is in version 0.
type Adopted struct {
	Version uint64
	Votes   bool // The version names the sender as a voter, and with the ID of its directory.
}

// Kind implements algo.Message.
func (Adopted) Kind() string { return "adopted" }

// AppendFields implements algo.Message.
func (m Adopted) AppendFields(dst []algo.Field) []algo.Field {
	return number(dst, "version", m.Version)
}

// Legacy implements algo.Extended.
func (Adopted) Legacy() algo.Message { return nil }
