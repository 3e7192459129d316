package secure

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/discovery/serf"
	"github.com/conchlock/conch/internal/text/plain"
)

// Keyring returns conch keyring.
func Keyring() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keyring",
		Short: "Make and rotate the keys that encrypt the gossip between peers",
		Long: "Make and rotate the keys that encrypt the gossip between peers, by which they find each\n" +
			"other. Every peer gets the same file (conch peer --keyring FILE), and notices when it\n" +
			"changes. The first key encrypts; the others only decrypt.",
		Example: "  conch keyring init gossip.keys",
		Args:    exit.Args(),
		RunE: func(*cobra.Command, []string) error {
			return exit.Usage("use conch keyring init FILE or conch keyring rotate FILE")
		},
	}
	first := &cobra.Command{
		Use:   "init FILE",
		Short: "Make a file with a new key",
		Args:  exit.Args("the keyring file"),
		RunE:  func(cmd *cobra.Command, args []string) error { return initKeyring(cmd, args[0]) },
	}
	rotation := &cobra.Command{
		Use:   "rotate FILE",
		Short: "Take the next of three steps to a new key",
		Long: "Take the next of three steps to a new key. No peer misses a message on the way:\n\n" +
			"  1. a new key is added, and only decrypts\n" +
			"  2. the new key encrypts, and the old one only decrypts\n" +
			"  3. the old key is removed\n\n" +
			"After each step, copy the file to every peer and wait for 10 seconds before you take the\n" +
			"next one. Comments in the file say which step comes next.",
		Args: exit.Args("the keyring file"),
		RunE: func(cmd *cobra.Command, args []string) error { return rotateKeyring(cmd, args[0]) },
	}
	exit.AddJSON(first, "file")
	exit.AddJSON(rotation, "file and step, which is 1, 2 or 3")
	cmd.AddCommand(first, rotation)
	return cmd
}

// newKey returns a key in base64, for AES-256.
func newKey() string {
	key := make([]byte, 32)
	rand.Read(key)
	return base64.StdEncoding.EncodeToString(key)
}

func initKeyring(cmd *cobra.Command, path string) error {
	text := "# Keys for the gossip between peers: conch peer --keyring. The first one encrypts.\n" + newKey() + "\n"
	if err := create(path, []byte(text), 0o600); err != nil {
		return exists(err, "conch keyring rotate replaces its key")
	}
	warnUnreadable(cmd, path)
	return exit.Result(cmd, map[string]any{"file": path}, "%s has a new key; copy the file to every peer, and keep it secret\n", path)
}

func rotateKeyring(cmd *cobra.Command, path string) error {
	usable := func() error {
		_, err := serf.Source{Keyring: path}.Peers()
		return err
	}
	if err := usable(); err != nil {
		return err
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	lines, step, done := rotate(strings.Split(strings.TrimRight(string(plain.Text(text)), "\r\n"), "\n"), newKey())
	if err := overwrite(path, []byte(strings.Join(lines, "\n")+"\n")); err != nil {
		return err
	}
	if err := usable(); err != nil { // it had as many keys as it may have
		return errors.Join(err, overwrite(path, text))
	}
	return exit.Result(cmd, map[string]any{"file": path, "step": step}, "%s: step %d of 3: %s\n", path, step, done)
}

// Comments behind a key that say what comes next.
const (
	next = "# next: does not encrypt yet"
	old  = "# old: only decrypts"
)

// rotate takes the next step with the lines of a keyring, and says which it was.
func rotate(lines []string, fresh string) (rotated []string, step int, done string) {
	isKey := func(line string) bool {
		key, _, _ := strings.Cut(line, "#")
		return strings.TrimSpace(key) != ""
	}
	marked := func(mark string) func(string) bool {
		return func(line string) bool { return isKey(line) && strings.Contains(line, mark) }
	}
	const then = "copy the file to every peer, wait for 10 seconds, and run this again"
	if slices.ContainsFunc(lines, marked(old)) {
		return slices.DeleteFunc(lines, marked(old)), 3, "the old key is removed; copy the file to every peer"
	}
	at := slices.IndexFunc(lines, marked(next))
	if at < 0 {
		return append(lines, fresh+" "+next), 1, "a new key decrypts, and does not encrypt yet; " + then
	}
	key, _, _ := strings.Cut(lines[at], "#")
	lines = slices.Delete(lines, at, at+1)
	first := slices.IndexFunc(lines, isKey)
	for i, line := range lines {
		if isKey(line) {
			lines[i] = strings.TrimSpace(line) + " " + old
		}
	}
	return slices.Insert(lines, max(first, 0), strings.TrimSpace(key)), 2, "the new key encrypts; " + then
}
