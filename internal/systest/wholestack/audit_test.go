package wholestack

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"

	"github.com/conchlock/conch/internal/jobs/memo"
)

// audit reads records without taking their locks. Any of these reads may fail while the cluster is
// broken, but none may give a wrong answer.
func (p *program) audit(ctx context.Context) {
	ctx, cancel := p.timeout(ctx)
	defer cancel()
	_ = pick(p.rng, []func(context.Context) error{p.checkNote, p.checkJobs, p.checkBackup})(ctx)
}

func (p *program) checkNote(ctx context.Context) error {
	lock, began := pick(p.rng, locksWithRecords()), p.records.now()
	note, err := p.api().Note(ctx, lock, 0)
	if err == nil {
		p.records.read(p.name, register{lock: lock}, string(note), began)
	}
	return err
}

// checkJobs checks the number of successful runs that the list of jobs gives for each lock.
func (p *program) checkJobs(ctx context.Context) error {
	began := p.records.now()
	list, err := p.api().Jobs(ctx, "")
	if err != nil {
		return err
	}
	if list.Incomplete != "" {
		return errors.New(list.Incomplete)
	}
	p.count("job list")
	listed := make(map[string]int)
	for _, job := range list.Jobs {
		listed[job.Name] = job.Runs
	}
	for _, lock := range locksWithRecords() {
		least, most := 0, 0
		for i := range keys {
			if !p.records.allows(register{lock, key(i)}, "", began) {
				least++
			}
			if p.records.allows(register{lock, key(i)}, done, began) {
				most++
			}
		}
		if n := listed[lock]; n < least || n > most {
			p.failf("%s gets a complete list with %d runs of %s, but %d to %d have succeeded", p.name, n, lock, least, most)
		}
	}
	return nil
}

// checkBackup checks every note and run in a backup.
func (p *program) checkBackup(ctx context.Context) error {
	var file bytes.Buffer
	began := p.records.now()
	if _, err := p.api().Backup(ctx, &file, request()); err != nil {
		return err
	}
	p.count("backup")
	saved := make(map[string][]byte)
	for text := range bytes.Lines(file.Bytes()) {
		var line struct {
			Lock string
			Memo []byte
		}
		if err := json.Unmarshal(text, &line); err != nil {
			p.failf("%s gets a backup with the line %q: %v", p.name, text, err)
		}
		saved[line.Lock] = line.Memo
	}
	who := "the backup of " + p.name
	for _, lock := range locksWithRecords() {
		m, err := memo.Decode(saved[lock])
		if err != nil {
			p.failf("%s has a damaged record of %s: %v", who, lock, err)
			continue
		}
		p.records.read(who, register{lock: lock}, string(m.Note()), began)
		for i := range keys {
			value := ""
			if m.Check(memo.Run{Key: key(i)}).Done != "" {
				value = done
			}
			p.records.read(who, register{lock, key(i)}, value, began)
		}
	}
	return nil
}

func locksWithRecords() []string {
	locks := busyLocks()
	for i := range quietLocks {
		locks = append(locks, quietLock(i))
	}
	return locks
}
