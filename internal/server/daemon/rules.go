package daemon

import (
	"sync"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/server/service"
)

// ruleKeeper has the rules for programs, and keeps what is refused to them. There are refusals also
// without rules.
type ruleKeeper struct {
	file     *rules.File // nil without rules
	refusals *audit.Refusals

	mu     sync.Mutex
	server *service.Server // nil before govern
}

// openRules reads the rules, and follows their file until Close.
func (c *Config) openRules() (*ruleKeeper, error) {
	file, warnings, err := c.ReadRules()
	if err != nil {
		return nil, err
	}
	logger := c.Notices.With("peer", c.PeerName())
	for _, warning := range warnings {
		logger.Warn(warning)
	}
	k := &ruleKeeper{file: file, refusals: audit.New(c.PeerName(), c.Peer.Dir, logger).Refusals()}
	file.Follow(func(text string) {
		logger.Warn(text)
		k.announce()
	})
	return k, nil
}

// announce tells the other members of the rules in force, so that they can warn of differences.
func (k *ruleKeeper) announce() {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.server != nil {
		k.server.AnnounceRules()
	}
}

// ReadRules reads the rules as this peer applies them. The warnings say which are of no use, and
// whether they can be bypassed.
func (c *Config) ReadRules() (file *rules.File, warnings []string, err error) {
	file, warnings, err = rules.Open(c.Rules, rules.OnMachine, rules.Proofs{
		Socket:       c.Socket != NoSocket,
		Certificates: c.Member || c.Peer.TLS.Cert != "" && (c.Serve != "" || c.Admin != ""),
	})
	if err != nil {
		return nil, nil, &conch.ConfigError{Field: "Rules", Err: err}
	}
	const bypass = "the rules can be bypassed: anyone who can reach the port for peers, including every user of this machine, can read notes and end holds there"
	switch {
	case file == nil || c.Member:
	case c.Peer.TLS.Cert == "":
		warnings = append(warnings, bypass+"; give all peers certificates (--tls-cert, see conch tls)")
	case c.Peer.TLS.Optional:
		warnings = append(warnings, bypass+"; remove --tls-optional when all peers have certificates")
	}
	return file, warnings, nil
}

// Close ends what openRules has begun, after the services that ask for the rules.
func (k *ruleKeeper) Close() {
	if k != nil {
		k.file.Close()
		k.refusals.Close()
	}
}

// govern has a server obey the rules.
func (k *ruleKeeper) govern(s *service.Server) {
	s.Obey(k.file.Rules, k.refusals.Add)
	k.mu.Lock()
	k.server = s
	k.mu.Unlock()
	k.announce()
}
