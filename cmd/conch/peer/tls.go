package peer

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/certs"
)

// completeTLS finds what is wrong with the flags about TLS.
func (o *Options) completeTLS(cmd *cobra.Command) error {
	err := settings.CompleteTLS(cmd.Flags())
	if o.TLS.Optional && o.TLS.Cert == "" {
		err = errors.Join(err, settings.WrongFlag("tls-optional", " goes with --tls-cert"))
	}
	return err
}

// serving is the job of the certificate at --serve and --admin.
func (o *Options) serving() certs.Role { return certs.Role{Peer: o.Name, Serves: true} }

// checkTLSFlaw finds what gets no connection although a peer starts with it, such as a certificate
// that has expired. The peer has to start, because its clock may be wrong.
func (o *Options) checkTLSFlaw() error {
	if o.TLS.Cert == "" {
		return nil
	}
	source, err := certs.OpenAs(o.serving(), certs.Settings(o.TLS), nil)
	if err == nil {
		err = source.Flaw(time.Now())
	}
	if err != nil {
		return &settings.FlagError{Flag: "tls-cert", What: fmt.Errorf(": %w", err)}
	}
	return nil
}
