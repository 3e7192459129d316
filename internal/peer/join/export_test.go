package join

import "crypto/ecdsa"

// Secrets returns what somebody finds who takes over the member's machine.
func (m *Member) Secrets() (key *ecdsa.PrivateKey, authorities []*ecdsa.PrivateKey) {
	k := m.ownKeys()
	for _, ca := range k.Authorities {
		authorities = append(authorities, ca.PrivateKey)
	}
	return k.Key.PrivateKey, authorities
}
