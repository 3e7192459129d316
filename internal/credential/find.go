package credential

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/conchlock/conch/internal/plain"
)

// These environment variables have a credential, and the name of a file with one.
const (
	Env     = "CONCH_CREDENTIAL"
	FileEnv = "CONCH_CREDENTIAL_FILE"
)

// maxFile is the size in bytes beyond which a file surely has something else.
const maxFile = 64 << 10

// InEnvironment reports whether the environment has a credential or names a file with one.
func InEnvironment() bool { return os.Getenv(Env) != "" || os.Getenv(FileEnv) != "" }

// FromEnvironment returns the credential of which InEnvironment has reported.
func FromEnvironment() (c Credential, err error) {
	from, text, path := Env, os.Getenv(Env), os.Getenv(FileEnv)
	switch {
	case path == "":
		c, err = Parse(text)
	case text == "":
		from = FileEnv
		c, err = Read(path)
	default:
		return c, fmt.Errorf("both %s and %s are set; unset one of them", Env, FileEnv)
	}
	if err != nil {
		return c, fmt.Errorf("%s: %w", from, err)
	}
	return c, nil
}

// Read returns the credential in a file, which may be a pipe.
func Read(path string) (Credential, error) {
	if In(path) {
		return Credential{}, errors.New("it takes the name of a file; the credential itself goes into " + Env)
	}
	f, err := os.Open(path)
	if err != nil {
		return Credential{}, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxFile))
	if err != nil {
		return Credential{}, err
	}
	c, err := Parse(string(plain.Text(data)))
	if err != nil {
		return c, fmt.Errorf("%s: %w", path, err)
	}
	return c, nil
}
