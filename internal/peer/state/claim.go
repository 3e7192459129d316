package state

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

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
	if errors.Is(err, fs.ErrNotExist) || err == nil && isBlank(text) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	var owner claimant
	if json.Unmarshal(text, &owner) != nil {
		return false, fmt.Errorf("cannot tell which machine uses %s, because %s is damaged. Only if no peer runs on that directory, remove %s", dir, ClaimFile, path)
	}
	if thisMachine().is(owner) {
		return true, nil
	}
	return false, fmt.Errorf("the peer of %s runs on the machine %q, or has crashed there. Stop that peer, or use another directory with conch init --local --dir DIR. "+
		"Only if that peer does not run, remove %s", dir, owner.Host, path)
}

// isBlank reports whether a claim was created, but not written. After a power cut, some file systems
// show zeros in place of the text.
func isBlank(text []byte) bool { return len(bytes.Trim(text, "\x00")) == 0 }

// adoptBlankClaim turns the blank claim of a start that was cut short into a claim of this machine. The
// caller must check the claim afterwards.
func (f *file) adoptBlankClaim() error {
	blank := func() bool {
		text, err := os.ReadFile(f.claimPath())
		return err == nil && isBlank(text)
	}
	if !blank() {
		return nil
	}
	if time.Sleep(patience); !blank() { // Its owner was still writing it.
		return nil
	}
	// An owner that is slower still writes to the removed file, and then finds the new claim.
	if err := os.Remove(f.claimPath()); err != nil {
		return err
	}
	if err := writeClaim(f.claimPath(), os.O_EXCL); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	time.Sleep(patience) // Of two machines that adopt the claim at once, the later one wins.
	return nil
}

// claim takes the file's directory for this machine, until the file is closed. A claim that is still
// there means that a peer has crashed. That may have been the peer of an earlier cluster, whose programs
// still hold its locks, so the state is marked as crashed even if it is new.
func (f *file) claim() error {
	text, err := json.Marshal(thisMachine())
	if err != nil {
		return err
	}
	if err := f.adoptBlankClaim(); err != nil {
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
	err = errors.Join(err, out.Sync(), out.Close())
	if own, taken := checkClaim(filepath.Dir(f.path)); !own {
		f.claimed = false // The file may be another machine's; see adoptBlankClaim.
		return cmp.Or(err, taken, fmt.Errorf("another peer is starting on %s", filepath.Dir(f.path)))
	}
	return err
}

// MarkCrashed makes the next peer that claims a directory start as after a crash.
func MarkCrashed(dir string) error { return writeClaim(filepath.Join(dir, ClaimFile), os.O_TRUNC) }

// writeClaim creates a claim of this machine. The mode says what happens if a claim exists.
func writeClaim(path string, mode int) error {
	text, err := json.Marshal(thisMachine())
	if err != nil {
		return err
	}
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|mode, 0o600)
	if err != nil {
		return err
	}
	_, err = out.Write(append(text, '\n'))
	return errors.Join(err, out.Close())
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
