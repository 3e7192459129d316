package credential

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/conchlock/conch/internal/access/secret"
)

// These environment variables have a credential, and the name of a file with one.
const (
	Env     = "CONCH_CREDENTIAL"
	FileEnv = "CONCH_CREDENTIAL_FILE"
)

// InEnvironment reports whether the environment has a credential or names a file with one.
func InEnvironment() bool { return os.Getenv(Env) != "" || os.Getenv(FileEnv) != "" }

// FromEnvironment returns the credential of which InEnvironment has reported.
func FromEnvironment() (c Credential, err error) {
	from, text, path := Env, os.Getenv(Env), os.Getenv(FileEnv)
	switch {
	case path == "":
		if c, err = Parse(text); err != nil && isPath(text) {
			err = errors.New("it takes the credential itself; the name of a file goes into " + FileEnv)
		}
	case text == "":
		from = FileEnv
		c, err = Read(expand(path))
	default:
		return c, fmt.Errorf("both %s and %s are set; unset one of them", Env, FileEnv)
	}
	if err != nil {
		return c, fmt.Errorf("%s: %w", from, err)
	}
	return c, nil
}

// isPath reports whether a text that is no credential seems to name a file.
func isPath(text string) bool {
	_, err := os.Stat(expand(text))
	const longestPath = 255 // Longer text is more likely a secret in another encoding.
	return err == nil || len(text) <= longestPath && strings.ContainsAny(text, `/\`)
}

// File returns the path that FileEnv stands for, or "" if that variable is empty.
func File() string { return expand(os.Getenv(FileEnv)) }

// expand does what a shell would have done to a path from a crontab, a unit or docker --env-file: it
// removes quotes, and replaces a leading ~. A path that exists as it is written stays.
func expand(path string) string {
	if _, err := os.Lstat(path); err == nil {
		return path
	}
	path = strings.Trim(strings.TrimSpace(path), `"'`)
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, rest)
		}
	}
	return path
}

// Read returns the credential in a file, which may be a pipe.
func Read(path string) (Credential, error) {
	if _, err := os.Lstat(path); err != nil && secret.In(path) {
		return Credential{}, errors.New("it takes the name of a file; the credential itself goes into " + Env)
	}
	f, err := os.Open(path)
	if err != nil {
		return Credential{}, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, secret.MaxText))
	if err != nil {
		return Credential{}, err
	}
	c, err := Parse(string(data))
	if err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}
