package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/internal/sys/clock"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// ClaimFile names the machine whose peer runs on a directory. It keeps other machines out even where
// file locks do not reach them, as on some network file systems. A crash leaves it behind.
const ClaimFile = "running.json"

// claimant is the content of ClaimFile. Fields that are unknown are empty.
type claimant struct {
	Host string `json:"host"`
	ID   string `json:"id"`   // stays across boots, but copies of a machine may have the same
	Boot string `json:"boot"` // as Moment.Boot
}

func thisMachine() claimant {
	host, _ := os.Hostname()
	return claimant{Host: host, ID: statedir.MachineID(), Boot: clock.Boot()}
}

// is reports whether two claimants are one machine, so that a file lock works between their processes.
func (m claimant) is(other claimant) bool {
	return m.Boot != "" && m.Boot == other.Boot || m.Host == other.Host && m.ID == other.ID
}

// checkClaim fails if another machine has claimed a directory. It reports whether this machine has.
func checkClaim(dir string) (own bool, err error) {
	path := filepath.Join(dir, ClaimFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	var owner claimant
	where := "another machine"
	if json.Unmarshal(text, &owner) == nil { // Otherwise its owner may still be writing it.
		if thisMachine().is(owner) {
			return true, nil
		}
		where = fmt.Sprintf("the machine %q", owner.Host)
	}
	return false, fmt.Errorf("the peer of %s runs on %s, or has crashed there. Stop that peer, or use another directory with conch init --local --dir DIR. "+
		"Only if that peer does not run, remove %s", dir, where, path)
}

// claim takes the file's directory for this machine, until the file is closed. A claim that is still
// there means that a peer has crashed. That may have been the peer of an earlier cluster, whose programs
// still hold its locks, so the state is marked as crashed even if it is new.
func (f *file) claim() error {
	text, err := json.Marshal(thisMachine())
	if err != nil {
		return err
	}
	own, err := checkClaim(filepath.Dir(f.path))
	if own {
		err = f.update(forgetStop)
	}
	if err != nil {
		return err
	}
	mode := os.O_CREATE | os.O_EXCL // Of two machines that start at once, one fails here.
	if own {
		mode = os.O_TRUNC // The host name or the boot may have changed since the crash.
	}
	out, err := os.OpenFile(f.claimPath(), os.O_WRONLY|mode, 0o600)
	if err != nil {
		return fmt.Errorf("claim the directory for this machine: %w", err)
	}
	f.claimed = true
	_, err = out.Write(append(text, '\n'))
	return errors.Join(err, out.Sync(), out.Close())
}

// MarkCrashed makes the next peer that claims a directory start as after a crash.
func MarkCrashed(dir string) error {
	text, err := json.Marshal(thisMachine())
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, ClaimFile), append(text, '\n'), 0o600)
}

// forgetStop deletes the record of a stop in good order.
func forgetStop(tx *bbolt.Tx) error {
	if b := tx.Bucket(bucket); b != nil {
		return b.Delete(keyStop)
	}
	return nil
}

// release ends the claim. The file is still locked, so the claim is not that of a later peer.
func (f *file) release() error {
	if !f.claimed {
		return nil
	}
	f.claimed = false
	if err := os.Remove(f.claimPath()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (f *file) claimPath() string { return filepath.Join(filepath.Dir(f.path), ClaimFile) }
