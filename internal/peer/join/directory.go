package join

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/peer/holdlog"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/statedir"
)

// This file has what commands do to a state directory as a whole.

// Examine is statedir.Inspect, and also finds the damage that only the keys themselves or the state file
// reveal. The configuration is zero if the state file cannot be read, as when its peer runs.
func Examine(dir string) (statedir.Dir, algo.Configuration, error) {
	d, err := statedir.Inspect(dir)
	if err != nil || d.State == statedir.Removed {
		return d, algo.Configuration{}, err
	}
	record, _, _ := Directory(dir).Record() // The peer reports what is wrong with that file.
	c := record.Configuration
	k, err := readKeys(Directory(dir))
	if err == nil {
		err = k.checkAgainst(Directory(dir), c)
	}
	if damage, ok := errors.AsType[*damageError](err); ok {
		return damage.dir, c, nil
	}
	return d, c, err
}

// damageError is the refusal of a directory whose keys cannot be trusted.
type damageError struct{ dir statedir.Dir }

func damaged(disk Disk, d statedir.Dir) error {
	path, _ := disk.(Directory)
	d.Path = string(path)
	return &damageError{d}
}

func (e *damageError) Error() string { return e.dir.Advice() }

func (e *damageError) Unwrap() error { return refuse("Dir", "%s", e) }

// checkAgainst fails if the keys cannot be those with which a configuration was stored. A removal takes
// the name and the key off the list together, so one of them without the other is no removal. The CA
// proves nothing, because a compromised member never gets the one that came with its removal.
func (k *keys) checkAgainst(disk Disk, c algo.Configuration) error {
	if !c.PinsKeys() || k.State == Removed || k.listedIn(c) || k.movedIn(c) {
		return nil
	}
	if k.State == Empty {
		return damaged(disk, statedir.Dir{State: statedir.Damaged, Damage: "missing"})
	}
	dir, onDisk := disk.(Directory)
	foreign := onDisk && NameIn(string(dir)) != k.Name
	for _, m := range c.Members {
		if k.State == Joining || foreign || string(m.Name) == k.Name || m.Key == k.Key.fingerprint() {
			return damaged(disk, statedir.Dir{}.WithDamage("its name or its key is not the one in "+state.File))
		}
	}
	return nil
}

// Abandon makes a directory that of a machine that has left, without asking its cluster. A peer that
// runs there stops within seconds. The name serves if the keys have none.
func Abandon(dir, name string) error {
	k, err := readKeys(Directory(dir))
	if errors.As(err, new(*damageError)) || err == nil && k.State == Empty {
		record, _, _ := Directory(dir).Record() // If the state file is damaged too, the cluster is unknown.
		k, err = keys{Info: Info{Name: name, CA: record.Configuration.CA}, Key: privateKey{certs.NewKey()}}, nil
		k.Past = inheritPast(Directory(dir), keys{})
	}
	if err != nil {
		return err
	}
	k.State = Removed
	defer tidy(Directory(dir))
	if err := k.write(Directory(dir)); err != nil {
		return err
	}
	_ = holdlog.Delete(holdlog.Dir(dir)) // A peer that still runs does that again, and so does a start in another cluster.
	return nil
}

// Reuse sets the keys and the state aside under names with this ending.
const aside = ".removed"

// Reuse lets enter make the directory of a member that was removed or is damaged a member's again. The
// old keys and state are set aside meanwhile, and are put back unless a cluster has or may have admitted
// the machine. The state of a damaged member is kept as state.db.damaged, because it may have the last
// copy of the notes. Other files, such as the audit log, stay. For any other directory, Reuse only calls enter.
func Reuse(d statedir.Dir, enter func() error) error {
	if d.State != statedir.Removed && d.State != statedir.Damaged {
		return enter()
	}
	if _, used, err := Directory(d.Path).Record(); used && err != nil { // Its peer may still run.
		return err
	}
	db, keys := filepath.Join(d.Path, state.File), filepath.Join(d.Path, File)
	oldDB := db + aside
	if d.State == statedir.Damaged {
		oldDB = filepath.Join(d.Path, statedir.DamagedStateFile)
	}
	// After a crash at any point, the directory either still has its keys, or is empty.
	err := unlessMissing(os.Rename(db, oldDB))
	if err == nil {
		err = unlessMissing(os.Rename(keys, keys+aside))
	}
	if err == nil {
		err = enter()
	}
	if info, _ := Inspect(d.Path); info.State == Joining || info.State == Joined || err == nil {
		tidy(Directory(d.Path))
		if info.Local { // It would grant locks at once, while jobs of the earlier cluster may still hold theirs.
			err = errors.Join(err, state.MarkCrashed(d.Path))
		}
		return err
	}
	return errors.Join(err, unlessMissing(os.Rename(keys+aside, keys)), unlessMissing(os.Rename(oldDB, db)))
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// temporary matches the names of the temporary files of package outfile.
var temporary = regexp.MustCompile(`^\.conch-\d+$`)

// tidy deletes what interrupted runs have left in a directory, because those files may have keys.
func tidy(disk Disk) {
	dir, ok := disk.(Directory)
	if !ok {
		return
	}
	entries, _ := os.ReadDir(string(dir))
	for _, e := range entries {
		if name := e.Name(); temporary.MatchString(name) || name == File+aside || name == state.File+aside {
			_ = os.Remove(filepath.Join(string(dir), name)) // The next start tries again.
		}
	}
}

// NameIn returns the name of the peer that the state file of a directory belongs to, or "".
func NameIn(dir string) string {
	c, _ := state.Inspect(dir) // A file that cannot be read has no name.
	return string(c.Name)
}
