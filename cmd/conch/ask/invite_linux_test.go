package ask

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/view"
)

// founder is a real peer that has founded a cluster of its own.
type founder struct {
	*child.Process
	t                         *testing.T
	dir, socket, serve, admin string
	secrets                   []string
}

func startFounder(t *testing.T) *founder {
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(4)
	if err != nil {
		t.Fatal(err)
	}
	f := &founder{t: t, dir: dir, socket: "unix:" + dir + "/conch.sock", serve: addrs[1], admin: addrs[2]}
	_, founding, _ := runConch(t, "invite", "--new-cluster", addrs[0], addrs[3])
	f.secrets = append(f.secrets, strings.TrimSpace(founding))
	file := f.write("founding", founding)

	// The second host only backs the founder. It has the founder's name, so the cluster never admits it.
	witness := child.Start(t, child.Self("peer", "--name", "a", "--advertise", addrs[3], "--dir", dir+"/witness", "--socket", "none", "--invitation-file", file))
	defer func() { _ = witness.Cmd.Process.Kill() }() // It may have given up already.
	f.Process = child.Start(t, child.Self("peer", "--name", "a", "--advertise", addrs[0], "--dir", dir+"/state", "--socket", dir+"/conch.sock", "--socket-mode", "0666",
		"--invitation-file", file, "--serve", f.serve, "--admin", f.admin, "--ttl", "2s", "--log-level", "info"))
	f.Await("serves metrics")
	conchtest.Wait(t, "the peer to be ready", func() bool { return f.get("http", "/readyz", "") == http.StatusOK })
	return f
}

func (f *founder) write(name, text string) string {
	path := filepath.Join(f.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
	return path
}

// run runs a command at the socket that must succeed. It may print on stderr only the warning that a
// credential names just this machine, and then it has to.
func (f *founder) run(args ...string) string {
	f.t.Helper()
	code, out, stderr := runConch(f.t, append(args, "--addr", f.socket)...)
	want := "^$"
	if slices.Contains(args, "--client") {
		want = `^WARNING: the credential \w+ of \w+ may fail while one machine is down.*--via NAME\n$`
	}
	if code != exit.OK || !regexp.MustCompile(want).MatchString(stderr) {
		f.t.Fatalf("conch %s: exit %d: %s", args, code, stderr)
	}
	return out
}

// secret is run for a command that prints one word.
func (f *founder) secret(args ...string) string {
	f.t.Helper()
	words := strings.Fields(f.run(args...))
	if len(words) != 1 {
		f.t.Fatalf("conch %s prints %d words", args, len(words))
	}
	f.secrets = append(f.secrets, words[0])
	return words[0]
}

// get returns the status of a request to the admin port, or 0 if it gets no answer. It uses a PEM
// file as Prometheus does.
func (f *founder) get(scheme, path, pem string) int {
	config := &tls.Config{InsecureSkipVerify: true}
	if pair, err := tls.X509KeyPair([]byte(pem), []byte(pem)); err == nil {
		config = &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool(), ServerName: "conch"}
		config.RootCAs.AppendCertsFromPEM([]byte(pem))
	}
	answer, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}).Get(scheme + "://" + f.admin + path)
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	return answer.StatusCode
}

func TestInviteAndRevoke(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	f := startFounder(t)
	secret := f.secret("invite", "--client", "billing")
	file := f.write("credential", secret+"\n")
	child.Start(t, child.Self("lock", "x", "--", "true"), credential.Env+"="+secret, "CONCH_ADDR=unix:/nowhere").Exits(exit.OK)
	job := child.Start(t, child.Self("lock", "x", "--credential-file", file, "--", "sh", "-c", `env; "$0" note set x inside`, os.Args[0]))
	if job.Exits(exit.OK); strings.Contains(job.Printed(), secret) || f.run("note", "get", "x") != "inside" {
		t.Errorf("the job has the secret, or has not reached the cluster: %s", job.Err.String())
	}
	conchtest.Refuses(t, program(), "status --addr "+f.serve, exit.NoPeer, "insists on TLS")
	conchtest.Refuses(t, program(), "voters ttl 3s --credential-file "+file, exit.Denied, "does not let it change the voters")
	conchtest.Refuses(t, program(), "status --credential-file "+f.write("short", secret[:999]), exit.Misused, "truncated")

	f.secret("invite")
	var listed struct{ Invitations []view.Invitation }
	if err := json.Unmarshal([]byte(f.run("invite", "--list", "--json")), &listed); err != nil || len(listed.Invitations) != 3 {
		t.Fatalf("%v: %+v", err, listed)
	}
	job = child.Start(t, child.Self("lock", "x", "--credential-file", file, "--", "sh", "-c", "echo inside; exec sleep 1000"))
	job.Await("inside")
	conchtest.Wait(t, "the lock's name to be completed", func() bool { // On a busy machine, completion gives up.
		_, out, _ := runConch(t, "__complete", "why", "--credential-file", file, "")
		return strings.HasPrefix(out, "x\n")
	})
	f.run("invite", "--revoke", "billing")
	if job.Exits(exit.Lost); !strings.Contains(job.Err.String(), "revoked") {
		t.Errorf("the job is not told why: %s", job.Err.String())
	}
	conchtest.Refuses(t, program(), "lock x --wait 1h --credential-file "+file+" -- true", exit.Denied, "revoked")
	conchtest.Refuses(t, program(), "invite --revoke billing --addr "+f.socket, exit.False, "no invitation or client")
	conchtest.Refuses(t, program(), "remove b --addr "+f.socket, exit.False, "b is not a member")
	if list := f.run("invite", "--list"); strings.Contains(list, "billing") || !strings.Contains(list, "1 machine") || !strings.Contains(list, "any number") {
		t.Errorf("the list is %s", list)
	}

	log, err := os.ReadFile(f.dir + "/state/audit.log")
	if err != nil || !strings.Contains(string(log), "of the client billing is revoked") || !strings.Contains(string(log), `"identity":"user:`) {
		t.Errorf("the audit log: %v: %s", err, log)
	}
	for _, secret := range f.secrets {
		if strings.Contains(string(log)+f.Printed(), secret[len(secret)-60:len(secret)-30]) {
			t.Error("a secret is in a log")
		}
	}
}

func TestInvitedPortsAndOwner(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	f := startFounder(t)
	pem := f.run("invite", "--client", "prometheus", "--pem")
	for _, c := range []struct {
		scheme, path, pem string
		want              int
	}{
		{"https", "/metrics", pem, http.StatusOK},
		{"https", "/healthz", "", http.StatusOK},
		{"http", "/healthz", "", http.StatusOK},
		{"https", "/metrics", "", http.StatusForbidden},
		{"http", "/metrics", "", http.StatusForbidden},
		{"http", "/ui/", "", http.StatusForbidden},
		{"http", "/debug/pprof/", "", http.StatusForbidden},
	} {
		if got := f.get(c.scheme, c.path, c.pem); got != c.want {
			t.Errorf("%s %s, with a certificate %v: status %d", c.scheme, c.path, c.pem != "", got)
		}
	}
	f.run("invite", "--revoke", "prometheus")
	if got := f.get("https", "/metrics", pem); got != 0 {
		t.Errorf("a revoked certificate gets status %d", got)
	}

	if os.Geteuid() != 0 {
		t.Skip("only root can run a command as another user")
	}
	if err := os.Chmod(f.dir, 0o711); err != nil {
		t.Fatal(err)
	}
	const unlock, ttl = "unlock x --force --reason test", "voters ttl 9s --dry-run"
	conchtest.Refuses(t, program(), unlock+" --addr "+f.socket, exit.False, "nobody holds")
	f.run(strings.Fields(ttl)...)
	for line, code := range map[string]int{"status": exit.OK, "voters": exit.OK, "invite": exit.Denied, unlock: exit.Denied, ttl: exit.Denied} {
		cmd := child.Self(append(strings.Fields(line), "--addr", f.socket)...)
		cmd.Path, cmd.Dir, cmd.SysProcAttr = "/proc/self/exe", "/", &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		child.Start(t, cmd).Exits(code)
	}
	f.awaitAudit(`"action":"invite"`) // The peer has no rules.
}

func TestInviteRefusesBadUsage(t *testing.T) {
	t.Parallel()
	_, secret, _ := runConch(t, "invite", "--new-cluster", "a", "b", "c")
	for line, want := range map[string]string{
		"invite web2":                        "--client web2",
		"invite --client=":                   "--client needs a value",
		"invite --revoke=":                   "--revoke needs a value",
		"invite --pem":                       "goes with --client",
		"invite --list --reusable":           "contradict",
		"invite --new-cluster":               "name the hosts",
		"invite --new-cluster a":             "Name three hosts",
		"invite --new-cluster a,":            "conch init --no-start",
		"invite --new-cluster a a":           "twice",
		"invite --addr 127.0.0.1:1":          "only at the socket",
		"invite --revoke " + secret:          "not the secret itself",
		"remove " + secret:                   "in place of a name",
		"remove":                             "name a machine",
		"leave web3":                         "conch remove NAME",
		"leave --addr unix:/a.sock,unix:/b.": "only at the socket of one peer",
	} {
		conchtest.Refuses(t, program(), line, exit.Misused, want)
	}
}

func TestInviteAcceptsTwoHosts(t *testing.T) {
	t.Parallel()
	for _, hosts := range []string{"a,b", "a b c"} {
		code, file, stderr := runConch(t, strings.Fields("invite --new-cluster "+hosts)...)
		if _, err := invite.Parse(file); code != exit.OK || err != nil || stderr != "" {
			t.Errorf("with the hosts %s: exit %d, %v: %s", hosts, code, err, stderr)
		}
	}
}

func TestInviteSecretsInTheWrongPlace(t *testing.T) {
	t.Parallel()
	_, invitation, _ := runConch(t, "invite", "--new-cluster", "a", "b")
	for _, secret := range []string{strings.TrimSpace(invitation), credential.Credential{Key: make([]byte, 999)}.Encode()} {
		for _, line := range []string{"%s", "status %s", "status --addr %s", "status --credential-file %s", "lock x --json --wait %s -- true", "leave --by %s --by a b"} {
			code, _, stderr := runConch(t, strings.Fields(fmt.Sprintf(line, secret))...)
			if code != exit.Misused || strings.Contains(stderr, secret[30:70]) {
				t.Errorf("conch %s: exit %d: %s", line, code, stderr)
			}
		}
	}
}

func TestInviteClosesItsFileToOthers(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "founding")
	child.Start(t, exec.Command("sh", "-c", `umask 022; "$0" invite --new-cluster a b >"$1"`, os.Args[0], path)).Exits(exit.OK)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o640 || info.Size() == 0 {
		t.Errorf("%v, %v", info, err)
	}
}

func TestInviteInAnotherKindOfCluster(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	for _, line := range []string{"invite", "invite --client x", "invite --list", "invite --revoke x", "remove a", "leave"} {
		conchtest.Refuses(t, program(), line+" --addr "+addr, exit.False, "use conch voters")
	}
}
