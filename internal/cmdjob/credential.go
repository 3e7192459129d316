package cmdjob

import (
	"crypto/x509"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/sys/env"
)

// Credential makes the clients of a command use their credential as the one client of a program does.
// A program names its file in the environment, but a command also has a flag for that.
type Credential struct{ shared env.CredentialFile }

// NewCredential takes the file from which the command reads Config.Credential. The path is empty if the
// credential is in the environment.
func NewCredential(path string) *Credential { return &Credential{env.CredentialFile{Path: path}} }

// Configure returns the configuration for a further client of the command.
func (c *Credential) Configure(cfg client.Config) client.Config {
	on := env.RealClient()
	on.CredentialFile = &c.shared
	return env.On(cfg, on)
}

// Rights returns the rights of the credential in use. It returns nil if that is unlimited, or if the command
// has made no client with a credential. The receiver may be nil.
func (c *Credential) Rights() *rights.Rights {
	if c == nil || c.shared.InUse.Load() == nil {
		return nil
	}

	found, _ := credential.Parse(*c.shared.InUse.Load()) // A client has encoded it.
	leaf, err := x509.ParseCertificate(found.Cert)
	if err != nil {
		return nil
	}
	return rights.Decode(certs.Rights(leaf))
}
