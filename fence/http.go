package fence

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/conchlock/conch/internal/text/lockname"
)

// The headers. A request must have TokenHeader. LockHeader names the lock that the
// token belongs to. LowestHeader is the lowest token of a hold that shares its lock, and
// is left out for others. HighestHeader, in a response with status 412, is the smallest
// token that would have been accepted. Lock names are escaped as in a URL path.
const (
	TokenHeader   = "Conch-Token"
	LockHeader    = "Conch-Lock"
	LowestHeader  = "Conch-Lowest"
	HighestHeader = "Conch-Highest"
)

// SetHeader adds a hold to the headers of a request. The server decides which lock
// guards a resource, so the name of the lock selects nothing. But if the names differ,
// the server refuses the request, because tokens of different locks cannot be compared.
// For a shared lock use [Holder.SetHeader], which also adds the lowest token.
func SetHeader(h http.Header, lock string, token Token) {
	h.Set(TokenHeader, token.String())
	h.Set(LockHeader, url.PathEscape(lock))
	h.Del(LowestHeader) // of another hold
}

// DefaultLimit is the limit used when HTTP.Limit is zero.
const DefaultLimit = 1000

// HTTP guards HTTP handlers. Requests must carry a token:
//
//	412 Precondition Failed    the token is stale; Conch-Highest has the smallest that is accepted
//	428 Precondition Required  the header Conch-Token is missing
//	400 Bad Request            a token is malformed, or belongs to another lock
//	503 Service Unavailable    too many requests are waiting, or the request ended while it waited
//	500 Internal Server Error  the Store cannot keep tokens; the Logger has the reason
//
// The bodies of these responses are plain text. Guard only handlers that write: reading
// needs no token.
//
// Checking the token before the handler runs is not enough. While a handler is running,
// a newer token could be checked, and its handler could overtake the older one. So with
// a Store, the handlers for one lock run one at a time, each inside the Store's Do. A
// handler that hangs blocks all other requests for the same lock, even those with newer
// tokens. Give handlers a timeout that also ends their writes. Anything that a handler
// leaves running when it returns, such as a goroutine or a hijacked connection, is not
// fenced.
//
// Without a Store, HTTP does not compare tokens. The handler gets the hold from
// FromContext, checks it where it writes, for example with InTx and the context of the
// request, and passes the error to WriteError. This is the better way whenever the writes
// go to a database.
//
// HTTP trusts the sender of a token, and a token of 2^53-1 locks out everybody else for
// good. So put your own authentication in front of it.
type HTTP struct {
	// Lock returns the name of the lock that guards what a request writes. The server
	// chooses it, for example a constant, or a name derived from the URL path. If it is
	// not a valid lock name, the request gets status 400.
	Lock func(*http.Request) string

	// Store keeps the highest tokens. If it is nil, the handler has to check the token.
	// A *Memory forgets all tokens when the process ends, so use a *Directory if the
	// written data outlives the process.
	Store Store

	// Limit is the maximum number of requests in the Store or in the handler at the
	// same time, for all locks together. The default is DefaultLimit.
	Limit int

	// Logger receives errors of the Store, at level Error. By default nothing is
	// logged.
	Logger *slog.Logger
}

// Handler returns a handler that checks the token of each request and then calls next.
// It panics if h.Lock is nil.
func (h HTTP) Handler(next http.Handler) http.Handler {
	if h.Lock == nil {
		panic("fence: HTTP.Lock is missing: say which lock guards what a request writes")
	}
	h.Limit = cmp.Or(h.Limit, DefaultLimit)
	h.Logger = cmp.Or(h.Logger, slog.New(slog.DiscardHandler))
	return &fenced{HTTP: h, next: next}
}

// fenced is a handler behind the fence.
type fenced struct {
	HTTP
	next   http.Handler
	inside atomic.Int64 // requests in the Store or in the handler
}

func (f *fenced) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	lock := f.Lock(r)
	holder, refusal := f.shown(r, lock)
	if refusal != nil {
		http.Error(w, refusal.text, refusal.code)
		return
	}
	r = r.WithContext(holder.NewContext(r.Context()))
	if f.Store == nil {
		f.next.ServeHTTP(w, r)
		return
	}
	defer f.inside.Add(-1)
	if f.inside.Add(1) > int64(f.Limit) {
		w.Header().Set("Retry-After", "1")
		http.Error(w, "fence: too many requests are waiting; this one has not begun", http.StatusServiceUnavailable)
		return
	}
	begun := false
	err := holder.Do(r.Context(), f.Store, func() error {
		begun = true
		f.next.ServeHTTP(w, r)
		return nil
	})
	switch {
	case err == nil:
	case begun: // the handler has answered
		f.Logger.Error("the fence failed after the write", "lock", lock, "token", holder.token, "error", err)
	case WriteError(w, err):
	case r.Context().Err() != nil:
		w.Header().Set("Retry-After", "1")
		http.Error(w, "fence: the request ended while others were being served; it has not begun", http.StatusServiceUnavailable)
	default:
		f.Logger.Error("the fence cannot keep a token", "lock", lock, "token", holder.token, "error", err)
		http.Error(w, "fence: the token cannot be checked, so the request has not begun", http.StatusInternalServerError)
	}
}

// refusal is an answer to a request that shows no hold of the lock.
type refusal struct {
	code int
	text string
}

// shown returns the hold that came with a request.
func (f *fenced) shown(r *http.Request, lock string) (Holder, *refusal) {
	if err := checkLock(lockname.Normal(lock)); err != nil {
		return Holder{}, &refusal{http.StatusBadRequest, "fence: the server has no valid name for the lock that guards this"}
	}
	tokens, lowest, locks := r.Header.Values(TokenHeader), r.Header.Values(LowestHeader), r.Header.Values(LockHeader)
	switch {
	case len(tokens) == 0:
		return Holder{}, &refusal{http.StatusPreconditionRequired, "fence: this needs the token of a hold of lock " + url.PathEscape(lock) + ", in the header " + TokenHeader}
	case len(tokens) > 1 || len(lowest) > 1 || len(locks) > 1:
		return Holder{}, &refusal{http.StatusBadRequest, "fence: there are several tokens or locks; send those of one hold"}
	}
	holder, err := ParseHolder(lock, tokens[0], strings.Join(lowest, ""))
	if err != nil {
		return Holder{}, &refusal{http.StatusBadRequest, err.Error()}
	}
	if len(locks) == 1 {
		if name, err := url.PathUnescape(locks[0]); err != nil || lockname.Normal(name) != lockname.Normal(lock) {
			return Holder{}, &refusal{http.StatusBadRequest, "fence: this is guarded by lock " + url.PathEscape(lock) + ", but the token belongs to another one"}
		}
	}
	return holder, nil
}

// WriteError sends the response for an error that a Store, Check or InTx has returned,
// if the error means that a token is stale. The response has status 412, the smallest
// accepted token in the header Conch-Highest, and the text of the error. For any other error,
// WriteError does nothing and returns false.
func WriteError(w http.ResponseWriter, err error) bool {
	var stale *StaleError
	if !errors.As(err, &stale) {
		return false
	}
	w.Header().Set(HighestHeader, stale.Highest.String())
	http.Error(w, stale.Error(), http.StatusPreconditionFailed)
	return true
}
