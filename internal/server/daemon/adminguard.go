package daemon

import (
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/server/service"
	"github.com/conchlock/conch/internal/sys/env"
)

// guard turns those away who may not see what they ask for. Whether the peer lives and is
// ready everybody may know who reaches the address: load balancers have no certificates, and
// ask for any host.
func (a *admin) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/healthz" || r.URL.Path == "/readyz" {
			next.ServeHTTP(w, r)
			return
		}
		right := rules.See
		if strings.HasPrefix(r.URL.Path, "/debug/") {
			right = rules.End // A profile slows the peer down, which may cost it what it holds.
		}
		check := func() error { return a.check(r, right) }
		err := a.checkHost(r)
		if err == nil {
			err = check()
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		ctx, stop := rules.While(r.Context(), check)
		defer stop()
		next.ServeHTTP(checkedWriter{w, check}, r.WithContext(ctx))
	})
}

// checkedWriter writes only while the client still has its right. The stream of the page and
// profiles can last for hours.
type checkedWriter struct {
	http.ResponseWriter
	check func() error
}

func (w checkedWriter) Write(p []byte) (int, error) {
	if err := w.check(); err != nil {
		return 0, err
	}
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController flush and set deadlines.
func (w checkedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// checkHost turns web pages away whose name was made to lead to this machine. Only at its
// loopback address nobody but a browser would come by a name that the machine does not have.
func (a *admin) checkHost(r *http.Request) error {
	if at, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); !ok || !at.IP.IsLoopback() {
		return nil
	}
	return service.CheckHost(r, a.names...)
}

// check returns an error if a client may not do that with all locks.
func (a *admin) check(r *http.Request, do rules.Action) error {
	who, inForce := service.IdentityOf(r.Context()), a.rules.file.Rules()
	if a.pinned && who.Anonymous() {
		return fmt.Errorf("%s needs https and a client certificate: get one with conch invite --client NAME --rights %s --pem", r.URL.Path, do)
	}
	if !a.secure && r.TLS != nil {
		return fmt.Errorf("this local cluster has no credentials: open %s with http instead of https", r.URL.Path)
	}
	if err := service.CheckMember(env.Open(a.peer), who, inForce); err != nil {
		return err
	}
	if inForce == nil && r.TLS != nil && who.Anonymous() {
		return fmt.Errorf("%s needs a certificate that the peer trusts", r.URL.Path)
	}
	if inForce.AllowedAll(who, do) {
		return nil
	}
	a.rules.refusals.Add(audit.Refusal{Who: who.String(), What: do.String(), Lock: "*"})
	if !who.Rights().AllowAll(do) {
		return fmt.Errorf("the credential does not allow it (its rights: %s): %s is only for those that may %s every lock", who.Rights(), r.URL.Path, do)
	}
	return fmt.Errorf("the rules of this peer do not allow it: %s is only for those that may %s every lock", r.URL.Path, do)
}
