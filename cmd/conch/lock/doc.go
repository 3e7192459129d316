// Package lock has the commands that hold a lock while something else runs: conch lock, hold and lead, and
// the process that conch cron starts for a line of a crontab. It also has conch acquire, renew and release.
//
// Each of the first four turns its flags into three values:
//
//   - A request (request.go) says which locks are wanted, for which job, and how long to wait. It has been
//     checked, and does not change once the wait has begun.
//   - A source (source.go) grants the locks. It is a client of a running peer, or the command's own peer.
//   - A work says what runs under the lock, whether to ask again, and how the command ends. There is one in
//     each of lock.go, hold.go and lead.go. A crontab's line (cron.go) adapts the work of conch lock.
//
// A contender asks the source for what the request names, and compete is the loop that all of them share.
// Both are in compete.go. Shared code never asks which command it serves: if commands differ, each puts the
// difference into its values.
//
// To follow one lock, begin with runLock. It leads to subprocess.run, which runs the command, records its
// result, and only then releases the lock.
package lock
