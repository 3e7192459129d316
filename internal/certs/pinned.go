package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
)

// NewKey returns a new key for a member, a client or a CA.
func NewKey() *ecdsa.PrivateKey {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(fmt.Sprintf("certs: generate a key: %v", err)) // The system's random source does not fail.
	}
	return key
}

// Fingerprint returns the SHA-256 hash of a public key's SubjectPublicKeyInfo. For a key of an
// unknown type it returns the hash of no bytes, which no usable key has.
func Fingerprint(public crypto.PublicKey) [sha256.Size]byte {
	der, _ := x509.MarshalPKIXPublicKey(public)
	return sha256.Sum256(der)
}
