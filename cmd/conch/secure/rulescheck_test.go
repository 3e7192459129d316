package secure

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/rules"
)

func TestCheckCredentials(t *testing.T) {
	t.Parallel()
	ca, err := certs.AuthorityOf(certs.NewKey())
	if err != nil {
		t.Fatal(err)
	}
	issue := func(name, rights string) string {
		cert, err := ca.CertifyClient(certs.NewKey(), name, rights, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return credential.Credential{Cert: cert.Certificate[0]}.Encode()
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"rules":     "[[rule]]\nwho = \"program:billing\"\nlocks = \"*\"\nmay = [\"take\", \"end\"]\n",
		"limited":   issue("billing", "locks=bill-%2A&may=take&may=ask"),
		"unlimited": issue("other", ""),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		args string // @ stands for the directory
		code int
		want string
	}{
		{"--credential-file @limited", exit.OK, "of program:billing: take, ask on bill-*\n"},
		{"--credential-file @unlimited", exit.OK, "of program:other: unlimited\n"},
		{"--credential-file @limited --json", exit.OK, `"limited":true,"rights":["take","ask"],"locks":["bill-*"]`},
		{"--credential-file @limited --lock bill-1", exit.OK, "ask   yes, at a peer without rules\n  end   no, its credential"},
		{"--credential-file @unlimited --lock x --json", exit.OK, `{"action":"end","allowed":true}]`},
		{"@rules --credential-file @limited --lock bill-1", exit.OK, "take  yes, by the rule in line 1\n  ask   no\n  end   no, its credential"},
		{"@rules --credential-file @limited --lock x --json", exit.OK, `{"action":"take","allowed":false}`},
		{"@rules --credential-file @unlimited", exit.OK, "no rule is for program:other"},
		{"@rules --who program:billing --lock x", exit.OK, "A limited credential may allow less"},
		{"@rules --who peer:laptop --lock x", exit.OK, "Every member controls the cluster"},
		{"@limited", exit.Misused, "use --credential-file"},
		{"--credential-file @rules", exit.Misused, "not a client credential"},
	} {
		args := strings.Fields("check " + tt.args)
		for i := range args {
			args[i] = strings.Replace(args[i], "@", dir+string(filepath.Separator), 1)
		}
		if code, out, said := conchtest.Run(t, Rules(), args...); code != tt.code || !strings.Contains(out+said, tt.want) {
			t.Errorf("%s: %d, %s%s; want %d, %s", tt.args, code, out, said, tt.code, tt.want)
		}
	}
}

func TestCheckSaysWhoControlsTheCluster(t *testing.T) {
	t.Parallel()
	for uid, want := range map[uint32]string{0: "Root, also in a container, can invite", 1000: "If the peer runs as this user"} {
		if got := caveat(rules.User(uid, nil)); !strings.HasPrefix(got, want) {
			t.Errorf("user %d: %s", uid, got)
		}
	}
}
