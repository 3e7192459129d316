package peer

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"

	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/audit"
	"github.com/conchlock/conch/internal/rules"
	"github.com/conchlock/conch/internal/service"
)

// ruleKeeper has the rules for programs, and keeps what they refuse. A nil one has none:
// everybody may do everything.
type ruleKeeper struct {
	file     *rules.File
	refusals *audit.Refusals
}

// openRules reads the rules, and follows their file until Close. Logger must not block.
func (o *Options) openRules(logger *slog.Logger) (*ruleKeeper, error) {
	if o.rules == "" {
		return nil, nil
	}
	file, warnings, err := o.readRules()
	if err != nil {
		return nil, wrongRules(err)
	}
	logger = logger.With("peer", o.ownName())
	for _, warning := range warnings {
		logger.Warn(warning)
	}
	file.Follow(func(text string) { logger.Warn(text) })
	return &ruleKeeper{file, audit.New(o.ownName(), o.Dir, logger).Refusals()}, nil
}

// readRules reads the rules as this peer applies them. The warnings say which are of no use, and
// whether they can be bypassed.
func (o *Options) readRules() (file *rules.File, warnings []string, err error) {
	file, warnings, err = rules.Open(o.rules, rules.OnMachine, rules.Proofs{
		Socket:       o.socket != noSocket,
		Certificates: o.member.on || o.TLS.Cert != "" && (o.serve != "" || o.admin.addr != ""),
	})
	const bypass = "the rules can be bypassed: anyone who can reach the port for peers, including every user of this machine, can read notes and end holds there"
	switch {
	case file == nil || o.member.on:
	case o.TLS.Cert == "":
		warnings = append(warnings, bypass+"; give all peers certificates (--tls-cert, see conch tls)")
	case o.TLS.Optional:
		warnings = append(warnings, bypass+"; remove --tls-optional when all peers have certificates")
	}
	return file, warnings, err
}

// wrongRules is the error for a file of rules that cannot be used. One that is not there, or
// whose users cannot be looked up, is no wrong usage: that may change by itself.
func wrongRules(err error) error {
	if errors.As(err, new(*fs.PathError)) || errors.Is(err, rules.ErrLookup) {
		return &settings.FlagError{Flag: "rules", What: fmt.Errorf(": %w", err)}
	}
	return settings.WrongFlag("rules", ": %w", err)
}

// Close ends what Open has begun, after the services that ask for the rules.
func (k *ruleKeeper) Close() {
	if k != nil {
		k.file.Close()
		k.refusals.Close()
	}
}

// inForce returns the present rules, or nil if there are none.
func (k *ruleKeeper) inForce() *rules.Set {
	if k == nil {
		return nil
	}
	return k.file.Rules()
}

// govern has a server obey the rules.
func (k *ruleKeeper) govern(s *service.Server) {
	if k != nil {
		s.Obey(k.file.Rules, k.refusals.Add)
	}
}
