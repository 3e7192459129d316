// Package fence checks fencing tokens at the resource that a lock protects. It keeps
// the highest token seen for each lock and refuses lower ones. The check and the write
// that it protects are one atomic step.
//
// No lock service can stop a holder that was paused. When it wakes up, it believes that
// it still holds the lock, and writes. But every hold of a Conch lock has a token
// larger than those of all earlier holds that exclude it, so the resource can detect such
// a write.
//
// Several holders can share a lock, such as readers. They are inside together, each with
// its own token. So each hold also has a lowest token: that of the earliest hold that may
// be inside with it. For a shared lock, the fence keeps the highest of these lowest
// tokens, and refuses tokens below that. For the hold of a whole lock, the lowest token
// is its own.
//
// This package has the check for several kinds of resources:
//
//   - [File] and [Directory] guard files, with a small file next to them.
//   - [InTx] and [Check] guard the tables of a database, in the caller's transaction.
//   - [HTTP] guards an HTTP handler, and package fencegrpc a gRPC service.
//   - [Memory] guards data in memory. To guard anything else, implement [Store].
//
// [With] uses all of them with the hold of a lock. The other functions take the name of
// the lock and the token, for programs that have received these from a holder. For a
// shared lock, [ParseHolder] also takes the lowest token.
//
// A token equal to the highest is accepted, because one hold may write many times. The
// resource only knows the tokens it has been shown. So show it the token before you
// read the data that a write depends on, and read and write within the same call of Do
// or the same transaction.
//
// A token that nobody checks protects nothing. Tokens of different clusters or of
// different algorithms cannot be compared. The page docs/fence.md says which check to
// use when, and what each of them cannot do.
package fence

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"unicode"
	"unicode/utf8"

	"github.com/conchlock/conch/internal/text/lockname"
)

// Token is a fencing token, from 1 to MaxToken. It comes from a hold, or is parsed from
// text that a holder has sent. In package conch the same type is called conch.Token.
//
// The type is defined here for servers that only guard a resource and join no cluster.
// This package does not import gRPC or the algorithms. A type of its own, and not
// uint64, keeps other numbers from being passed as tokens by mistake.
type Token uint64

// MaxToken is the largest token. Larger numbers are not represented exactly in JSON.
const MaxToken Token = 1<<53 - 1

// Errors to compare with errors.Is. A write that was refused with one of them has not
// begun.
var (
	// ErrStale means that a larger token was seen for the lock. The error is a
	// *StaleError, which has both tokens.
	ErrStale = errors.New("stale token")
	// ErrNoToken means that a number is not a valid token: it is 0, or 2^53 or more, or
	// it is given as the lowest token of a hold and is above the hold's own.
	ErrNoToken = errors.New("no token")
	// ErrLockName means that a name is not a valid lock name, which is 1 to 200 bytes
	// of printable UTF-8.
	ErrLockName = errors.New("not a lock name")
	// ErrDamaged means that the stored tokens cannot be read. Nothing is written until
	// that is repaired; the error says how.
	ErrDamaged = errors.New("damaged")
)

// StaleError is returned when a token is refused as stale. It matches ErrStale with
// errors.Is.
type StaleError struct {
	Lock    string // the name of the lock, in its normalized spelling
	Token   Token  // the refused token
	Highest Token  // the smallest token that is accepted, or at least one larger than Token
}

// Error names the lock and both tokens, and says what to do. A fence cannot tell a late hold
// from a new one of another cluster, so the text covers both.
func (e *StaleError) Error() string {
	return fmt.Sprintf("fence: lock %q: token %d is refused, because token %d was seen: that hold has ended, and others have held the lock since; "+
		"lock again, read the data again, and write with the new token. "+
		"If new holds are refused, too, the fence was probably copied from another cluster with its data: "+
		"stop all writers and reset it, see docs/fence.md#if-a-fence-refuses-every-write", e.Lock, e.Token, e.Highest)
}

// Is reports whether target is ErrStale.
func (e *StaleError) Is(target error) bool { return target == ErrStale }

// Check returns an error that wraps ErrNoToken if t is not a valid token.
func (t Token) Check() error {
	if t == 0 || t > MaxToken {
		return fmt.Errorf("fence: %d is %w: tokens are 1 to 2^53-1; give the token of a hold", uint64(t), ErrNoToken)
	}
	return nil
}

// String returns t in decimal.
func (t Token) String() string { return strconv.FormatUint(uint64(t), 10) }

// Format implements fmt.Formatter. It formats t like an integer, so that %x prints
// hexadecimal digits.
func (t Token) Format(s fmt.State, verb rune) {
	if verb == 's' || verb == 'q' {
		fmt.Fprintf(s, fmt.FormatString(s, verb), t.String())
		return
	}
	fmt.Fprintf(s, fmt.FormatString(s, verb), uint64(t))
}

// ParseToken parses a token as written by String: decimal digits without a sign, spaces
// or leading zeros. Any other text is an error that wraps ErrNoToken.
func ParseToken(text string) (Token, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if t := Token(n); err == nil && t.Check() == nil && t.String() == text {
		return t, nil
	}
	return 0, fmt.Errorf("fence: %.40q is %w: tokens are decimal, 1 to 2^53-1", text, ErrNoToken)
}

// check returns the hold with this token, with the one spelling of its lock's name, or
// what is wrong with it. Its lowest token may be in ctx.
func check(ctx context.Context, lock string, token Token) (Holder, error) {
	h := Holder{lockname.Normal(lock), token, Lowest(ctx, lock, token)}
	if err := checkLock(h.lock); err != nil {
		return h, err
	}
	if err := token.Check(); err != nil {
		return h, err
	}
	if h.lowest == 0 || h.lowest > token {
		return h, notLowest(h.lowest.String(), token)
	}
	return h, nil
}

// notLowest is the error for what cannot be the lowest token of the hold with this token.
func notLowest(text string, token Token) error {
	return fmt.Errorf("fence: %.40q is %w that can be the lowest beside token %d: give the token and the lowest token of the same hold", text, ErrNoToken, token)
}

// checkLock says what is wrong with a lock's name as it is.
func checkLock(lock string) error {
	printable := utf8.ValidString(lock)
	for _, r := range lock {
		printable = printable && unicode.IsPrint(r)
	}
	if lock == "" || len(lock) > lockname.MaxLen || !printable {
		return fmt.Errorf("fence: %.40q is %w: names have 1 to %d bytes of printable UTF-8", lock, ErrLockName, lockname.MaxLen)
	}
	return nil
}

// admit returns the highest token to keep once the hold may write, or a *StaleError if it
// may not. highest is what was kept before.
func (h Holder) admit(highest Token) (Token, error) {
	if h.token < highest {
		return 0, &StaleError{Lock: h.lock, Token: h.token, Highest: highest}
	}
	return max(highest, h.lowest), nil
}

// Store keeps the highest token of each lock. *Memory, *File and *Directory are stores.
// To keep tokens elsewhere, implement Do as described.
type Store interface {
	// Do returns a *StaleError if a larger token was stored for the lock. Otherwise it
	// stores the token so that it survives a failure of this process, and then calls
	// write once. While write runs, no other write of the same lock begins, in any
	// process that shares the store.
	//
	// A Store for shared locks stores Lowest(ctx, lock, token) instead of the token,
	// unless a larger one is stored already. One that does not is safe, but it refuses
	// holders that are still inside when a later one has written.
	//
	// Do waits for its turn until ctx ends. Once write is running, ctx has no effect on
	// it. Do returns the error of write unchanged; any other error means that write was
	// not called. If write fails or panics, the token remains stored. If write calls Do
	// for the same lock, it deadlocks.
	Do(ctx context.Context, lock string, token Token, write func() error) error
}

// contextKey is the key of what NewContext puts into a context.
type contextKey struct{}

// NewContext returns a context that carries a hold. The client interceptors of package
// fencegrpc send it with each call. The token is checked at the resource, not here.
func NewContext(ctx context.Context, lock string, token Token) context.Context {
	return context.WithValue(ctx, contextKey{}, Holder{lock, token, Lowest(ctx, lock, token)})
}

// FromContext returns the hold that a context carries. In a handler guarded by HTTP or
// by the interceptors of fencegrpc, this is the hold that came with the request. Its
// lock is the one that the server requires, and its token is well-formed.
func FromContext(ctx context.Context) (lock string, token Token, ok bool) {
	s, ok := ctx.Value(contextKey{}).(Holder)
	return s.lock, s.token, ok
}

// Lowest returns the lowest token of a hold if ctx carries that hold, and otherwise the
// hold's own token. All stores and checks of this package call it, so in a handler, pass
// them the context of the request.
func Lowest(ctx context.Context, lock string, token Token) Token {
	h, ok := ctx.Value(contextKey{}).(Holder)
	if ok && h.token == token && lockname.Normal(h.lock) == lockname.Normal(lock) {
		return h.lowest
	}
	return token
}
