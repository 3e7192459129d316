package join

import (
	"errors"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// Releases without reservations find a marked configuration invalid. They would call their state file
// damaged, or spend an invitation in vain. This file makes them ask for an upgrade instead.

// MarkFor prepares the keys in the directory of a stopped peer for a configuration that its state file
// is about to get. It leaves keys alone that are missing or damaged, since no release starts with those.
func MarkFor(dir string, c algo.Configuration) error {
	if !c.Reserves() {
		return nil
	}
	switch k, err := readKeys(Directory(dir)); {
	case errors.As(err, new(*damageError)):
		return nil
	case err != nil || k.State == Empty:
		return err
	default:
		return k.markFor(Directory(dir), c)
	}
}

// markFor is MarkFor for keys that have been read.
func (k *keys) markFor(disk Disk, c algo.Configuration) error {
	if k.Marked || !c.Reserves() {
		return nil
	}
	k.Marked = true
	return k.write(disk)
}

// markFor is MarkFor for a running peer. Earlier releases also check a value that is only accepted.
func (m *Member) markFor(r membership.Record) error {
	marked := r.Configuration.Reserves() || r.Value != nil && r.Value.Reserves()
	if !marked || m.ownKeys().Marked {
		return nil
	}
	return m.update(func(k *keys) { k.Marked = true })
}

func tooOld() reply {
	return reply{Refusal: refuse("Invitation", "the cluster has used --lease or conch acquire, which need a later release: upgrade Conch on the machine that joins")}
}

// refuseOld refuses the applicants that the mark has shut out while they waited, and returns the others.
func (m *Member) refuseOld(batch []*applicant, c algo.Configuration) []*applicant {
	return slices.DeleteFunc(batch, func(a *applicant) bool {
		old := c.Reserves() && !a.reserves
		if old {
			m.decide(a, tooOld())
		}
		return old
	})
}
