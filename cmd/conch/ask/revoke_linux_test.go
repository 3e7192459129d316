package ask

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/testkit/longtest"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// revokeSecret runs conch invite --revoke -, and wants an exit code and some words, but not the secret.
func (f *founder) revokeSecret(secret string, code int, words ...string) {
	f.t.Helper()
	var out strings.Builder
	got, _ := exit.Run(f.t.Context(), program(), []string{"invite", "--revoke", "-", "--addr", f.socket}, strings.NewReader(secret), &out, &out)
	if got != code || len(secret) > 60 && strings.Contains(out.String(), secret[30:60]) {
		f.t.Errorf("exit %d: %s", got, &out)
	}
	for _, word := range words {
		if !strings.Contains(out.String(), word) {
			f.t.Errorf("%q is missing in: %s", word, &out)
		}
	}
}

func TestRevokeTheSecretItself(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	f := startFounder(t)
	founding := f.secrets[0]
	var made struct{ ID, PEM string }
	if err := json.Unmarshal([]byte(f.run("invite", "--client", "prometheus", "--pem", "--json")), &made); err != nil || !strings.Contains(f.run("invite", "--list"), made.ID+" ") {
		t.Fatalf("the ID %q is not listed: %v", made.ID, err)
	}
	f.revokeSecret("", exit.Misused, "empty")
	f.revokeSecret(founding[:90], exit.Misused, "truncated")
	f.revokeSecret(made.PEM, exit.OK, made.ID+" is revoked")
	f.revokeSecret(made.PEM, exit.False, made.ID, "revoked before")
	f.revokeSecret(founding, exit.OK, "This founding file also contains the CA's key", "--revoke-all", "audit log")
	f.revokeSecret(founding, exit.False, "still in force", "--revoke-all")

	conchtest.Refuses(t, program(), "invite --revoke-all billing --addr "+f.socket, exit.Misused, "--revoke billing")
	if said := f.run("invite", "--revoke-all"); !strings.Contains(said, "The CA is replaced") {
		t.Error(said)
	}
	f.revokeSecret(founding, exit.False, "grants nothing")
}

// olderMembers answers as the first release with invitations does: it reads only the ID, and reports nothing.
type olderMembers struct {
	conchv1connect.UnimplementedMembersHandler
	ids chan string
}

func (olderMembers) List(context.Context, *conchv1.ListInvitationsRequest) (*conchv1.ListInvitationsResponse, error) {
	return new(conchv1.ListInvitationsResponse), nil
}

func (m olderMembers) Revoke(_ context.Context, r *conchv1.RevokeRequest) (*conchv1.RevokeResponse, error) {
	m.ids <- r.GetId()
	return new(conchv1.RevokeResponse), nil
}

func TestRevokeAtAnOlderPeer(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	file, errFile := invite.NewCluster([]string{"a.invalid"}, time.Now())
	if err := errors.Join(err, errFile); err != nil {
		t.Fatal(err)
	}
	members, calls, routes := olderMembers{ids: make(chan string, 2)}, connect.NewServer(), http.NewServeMux()
	conchv1connect.RegisterMembersHandler(calls, members)
	connecthttp.Mount(routes, calls)
	server := &http.Server{Handler: routes, Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(l) }()
	defer server.Close()

	f := &founder{t: t, socket: "unix:" + path}
	conchtest.Refuses(t, program(), "invite --revoke-all --addr "+f.socket, exit.False, "upgrade it")
	f.revokeSecret(file.Encode(), exit.OK, "does not say which members", "This founding file")
	if len(members.ids) != 1 || <-members.ids != file.ID() {
		t.Error("the peer was not asked for exactly that ID")
	}
}
