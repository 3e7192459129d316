// Command worker imports rows, on one machine at a time. If that machine fails, the next
// one continues at the row that was noted last. The page docs/go.md has the rules for holds.
//
//	worker                                           # asks the peer on this machine
//	worker --name a --peers-file peers.txt --dir a   # is a peer itself
//
// These peers have no certificates. On several machines, they need CONCH_PLAIN_TEXT=1 and a
// network that you trust.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"strconv"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/discovery"
)

// rows is the size of the import.
const rows = 10

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := run(ctx, os.Args[1:], func(ctx context.Context, token conch.Token, row int) error {
		log.Printf("row %d, with token %d", row, token)
		return context.Cause(ctx)
	})
	stop()
	if err != nil {
		log.Fatal(err)
	}
}

// store writes one row. A real one passes the token to the database; see package fence.
type store func(ctx context.Context, token conch.Token, row int) error

// cluster is what a peer and a client have in common.
type cluster interface {
	conch.Locks
	io.Closer
}

func run(ctx context.Context, args []string, write store) (err error) {
	flags := flag.NewFlagSet("worker", flag.ExitOnError)
	name := flags.String("name", "", "be the peer of this name (default: ask the peer on this machine)")
	peersFile := flags.String("peers-file", "peers.txt", "with --name: the list of peers")
	dir := flags.String("dir", "", "with --name: the peer's directory")
	if err := flags.Parse(args); err != nil {
		return err
	}
	locks, err := connect(ctx, *name, *peersFile, *dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, locks.Close()) }()
	return importAll(ctx, locks, write)
}

func connect(ctx context.Context, name, peersFile, dir string) (cluster, error) {
	if name == "" {
		return client.Dial(ctx, client.Config{})
	}
	return conch.Join(ctx, conch.Config{Name: name, Discovery: discovery.File(peersFile), Dir: dir})
}

// importAll tries until the import is complete.
func importAll(ctx context.Context, locks conch.Locks, write store) error {
	for {
		err := importRows(ctx, locks, write)
		if !errors.Is(err, conch.ErrLost) || errors.Is(err, conch.ErrNotReserved) {
			return err
		}
		log.Printf("trying again: %v", err)
	}
}

// importRows writes the rows that no earlier holder has noted as written.
func importRows(ctx context.Context, locks conch.Locks, write store) error {
	return locks.Mutex("import").DoHold(ctx, func(ctx context.Context, hold *conch.Hold) error {
		done, err := progress(ctx, hold)
		if err != nil {
			return err
		}
		for row := done + 1; row <= rows; row++ {
			if err := write(ctx, hold.Token(), row); err != nil {
				return err
			}
			if err := hold.SetNote(ctx, []byte(strconv.Itoa(row))); err != nil {
				return err
			}
		}
		return nil
	})
}

// progress returns the last row that a holder has noted, or 0.
func progress(ctx context.Context, hold *conch.Hold) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	note, err := hold.Note(ctx)
	if err != nil || note == nil {
		return 0, err
	}
	row, err := strconv.Atoi(string(note))
	if err != nil {
		return 0, fmt.Errorf("the note of lock %q is not a row: %w", hold.Lock(), err)
	}
	return row, nil
}
