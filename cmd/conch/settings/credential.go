package settings

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/cmdjob"
)

// credentialFlag names the file with the credential of a remote client. No flag takes the credential
// itself, because all users of a machine can see command lines.
type credentialFlag struct {
	file string
	text string // The file may be a pipe, so only a client reads it again, and only if it is a regular file.

	shared *cmdjob.Credential // nil before the first client
	cmd    *cobra.Command     // Its context ends the prompt at a terminal.
}

// forClients returns what the clients of the command share.
func (c *credentialFlag) forClients() *cmdjob.Credential {
	if c.shared == nil {
		c.shared = cmdjob.NewCredential(c.file)
	}
	return c.shared
}

func (c *credentialFlag) add(cmd *cobra.Command) {
	c.cmd = cmd
	cmd.Flags().StringVar(&c.file, "credential-file", "", "file with the credential for a cluster on other machines, from conch invite --client (default: $"+
		credential.FileEnv+", or the credential itself in $"+credential.Env+")")
}

// given reports whether the flag or the environment has a credential.
func (c *credentialFlag) given() bool { return c.file != "" || credential.InEnvironment() }

// read returns the credential in the file, or "" without the flag.
func (c *credentialFlag) read() (string, error) {
	if c.file != "" && c.text == "" {
		found, err := c.load()
		if errors.As(err, new(exit.Error)) {
			return "", err
		} else if err != nil {
			return "", exit.Usage("--credential-file: %w", err)
		}
		c.text = found.Encode()
	}
	return c.text, nil
}

func (c *credentialFlag) load() (credential.Credential, error) {
	terminal := terminalAt(c.file)
	if terminal == nil {
		return credential.Read(c.file)
	}
	defer terminal.Close()
	text, err := AskSecret(c.cmd.Context(), terminal, os.Stderr, "Credential: ", credential.Parse)
	if err != nil {
		return credential.Credential{}, err
	}
	return credential.Parse(text)
}

// environment names the file to a job, so that the job's own conch commands use the same cluster.
// The secret stays out of its environment.
func (c *credentialFlag) environment() []string {
	if c.text == "" {
		return nil
	}
	path, err := filepath.Abs(c.file)
	if err != nil {
		path = c.file
	}
	return []string{credential.FileEnv + "=" + path, credential.Env + "="}
}

// Rights returns the rights of the command's clients, or nil unless they have a limited credential.
func (f *Client) Rights() *rights.Rights { return f.credential.shared.Rights() }

// Refusal returns the error with which the cluster refuses the credential now, or nil. It explains
// the loss of a lock, whose own cause only says that the lease was not renewed.
func (f *Client) Refusal() error {
	if !f.credential.given() {
		return nil
	}
	c, err := f.Dial()
	if err != nil {
		return nil
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if _, err = c.Health(ctx); errors.Is(err, client.ErrDenied) {
		return err
	}
	return nil
}
