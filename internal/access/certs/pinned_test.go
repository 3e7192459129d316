package certs_test

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/x509"
	"testing"

	"github.com/conchlock/conch/internal/access/certs"
)

// A browser's exception is for one certificate, and Firefox refuses two that share their issuer and serial number.
func TestMemberKeepsItsCertificate(t *testing.T) {
	caKey, key := certs.NewKey(), certs.NewKey()
	certify := func(key *ecdsa.PrivateKey, name, host string) *x509.Certificate {
		t.Helper()
		ca, err := certs.AuthorityOf(caKey)
		if err != nil {
			t.Fatal(err)
		}
		cert, err := ca.CertifyMember(key, name, []string{host})
		if err != nil {
			t.Fatal(err)
		}
		return cert.Leaf
	}

	first := certify(key, "a", "10.0.0.1")
	if again := certify(key, "a", "10.0.0.1"); !bytes.Equal(again.Raw, first.Raw) {
		t.Error("the same member has got another certificate")
	}

	for changed, other := range map[string]*x509.Certificate{
		"key":  certify(certs.NewKey(), "a", "10.0.0.1"),
		"name": certify(key, "b", "10.0.0.1"),
		"host": certify(key, "a", "10.0.0.2"),
	} {
		if other.SerialNumber.Cmp(first.SerialNumber) == 0 {
			t.Errorf("a certificate with another %s has the same serial number", changed)
		}
	}
}
