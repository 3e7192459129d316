package peer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
)

// Join joins the cluster. Its errors name flags, not the fields of conch.Config.
func (o *Options) Join(ctx context.Context) (*conch.Peer, error) {
	p, err := conch.Join(ctx, o.Config)
	if err != nil {
		return nil, o.ofFlag(err)
	}
	return p, nil
}

// ofFlag is an error of conch.Join or conch.Config.Check, as it is said of flags.
func (o *Options) ofFlag(err error) error {
	wrong, ok := errors.AsType[*conch.ConfigError](err)
	if !ok {
		return errors.New(exit.Unprefixed(err).Error())
	}
	if flag := o.flagOf(wrong.Field); flag != "" {
		return &settings.FlagError{Flag: flag, What: fmt.Errorf(": %w", wrong.Err)}
	}
	return wrong.Err
}

// isAbout reports whether an error is about one of some fields of conch.Config.
func isAbout(err error, fields ...string) bool {
	wrong, ok := errors.AsType[*conch.ConfigError](err)
	return ok && slices.Contains(fields, wrong.Field)
}

// flagOf returns the flag that gives a field of conch.Config; none if the error says by
// itself what it is about.
func (o *Options) flagOf(field string) string {
	switch field {
	case "Peers", "Discovery":
		return ""
	case "Listen": // by default that comes from the peers
		if o.Listen == "" {
			return ""
		}
	case "TraceDir":
		return "trace-dir"
	case "Invitation":
		return ""
	case "Name", "Advertise": // A member has defaults for them.
		if o.member.on && (field == "Name" && o.Name == "" || field == "Advertise" && o.Advertise == "") {
			return ""
		}
	case "NoVote":
		return "no-vote"
	case "VoterCount":
		return "voters"
	case "ReplaceAfter":
		return "replace-after"
	case "ClientAddr":
		return "serve"
	case "TLS":
		return "tls-cert"
	}
	return strings.ToLower(strings.TrimPrefix(field, "Tuning."))
}
