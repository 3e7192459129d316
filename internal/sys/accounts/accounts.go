// Package accounts looks up the users and groups of this machine, including those that come
// from a directory such as LDAP.
//
// In a program that is built without cgo, as releases are, package os/user reads only
// /etc/passwd and /etc/group. For any other account this package runs getent, which asks all
// sources that the machine is configured with. Where getent is missing, as in a container
// image, there are no other accounts.
package accounts

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Kind is a kind of account. Its value is the name of the system's database.
type Kind string

// The kinds of accounts.
const (
	User  Kind = "passwd"
	Group Kind = "group"
)

// ErrUnknown means that the machine has no such account.
var ErrUnknown = errors.New("unknown")

const (
	// askTime is how long a directory may take to answer.
	askTime = 5 * time.Second
	// nameTime is how long Name remembers an answer of the directory.
	nameTime = time.Minute
)

// ID returns the number of the account with the given name.
func ID(kind Kind, name string) (string, error) {
	if kind == Group {
		if g, err := user.LookupGroup(name); err == nil {
			return g.Gid, nil
		} else if !errors.As(err, new(user.UnknownGroupError)) {
			return "", err
		}
	} else if u, err := user.Lookup(name); err == nil {
		return u.Uid, nil
	} else if !errors.As(err, new(user.UnknownUserError)) {
		return "", err
	}
	a, err := ask(kind, name)
	return a.id, err
}

// names has what the directory has lately said about numbers, as a func() string for each.
// Accounts belong to the machine, so the whole process shares the answers.
var names sync.Map

// Name returns the name of the account with the given number, or "" if it is not known. It is
// cheap enough to be called for each request, but the answer may be a minute old.
func Name(kind Kind, id string) string {
	if kind == Group {
		if g, err := user.LookupGroupId(id); err == nil {
			return g.Name
		}
	} else if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	key := string(kind) + ":" + id
	name, known := names.LoadOrStore(key, sync.OnceValue(func() string {
		a, _ := ask(kind, id) // After an error the name is empty.
		return a.name
	}))
	if !known {
		time.AfterFunc(nameTime, func() { names.Delete(key) })
	}
	return name.(func() string)()
}

// Groups returns the numbers of the groups that a user gets at login.
func Groups(uid string) ([]string, error) {
	name := Name(User, uid)
	if name == "" {
		return nil, nil
	}
	// A user of /etc/passwd may be in groups of a directory, so the system is asked first.
	out, err := run("id", "-G", "--", name)
	if !errors.Is(err, exec.ErrNotFound) {
		return strings.Fields(out), err
	}
	u, err := user.LookupId(uid)
	if err != nil {
		return nil, err
	}
	return u.GroupIds()
}

// account is a user or a group.
type account struct{ name, id string }

// ask has getent find an account by its name or number.
func ask(kind Kind, key string) (account, error) {
	const notFound = 2 // the exit code of getent
	if strings.HasPrefix(key, "-") || strings.ContainsRune(key, 0) {
		return account{}, ErrUnknown
	}
	out, err := run("getent", string(kind), key)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == notFound || errors.Is(err, exec.ErrNotFound) {
		return account{}, ErrUnknown
	}
	if err != nil {
		return account{}, err
	}
	// Both databases begin with NAME:PASSWORD:NUMBER.
	if fields := strings.SplitN(out, ":", 4); len(fields) == 4 {
		if _, err := strconv.ParseUint(fields[2], 10, 32); err == nil {
			return account{name: fields[0], id: fields[2]}, nil
		}
	}
	return account{}, fmt.Errorf("getent %s %s: the answer has no number", kind, key)
}

// run returns the output of a program of the system.
func run(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), askTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.WaitDelay = askTime
	out, err := cmd.Output()
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("no answer within %s", askTime)
	}
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", program, strings.Join(args, " "), err)
	}
	return string(out), nil
}
