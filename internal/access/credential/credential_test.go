package credential_test

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/testkit/system"
)

func sample() credential.Credential {
	return credential.Credential{
		Addrs: []string{"a.example:7420", "[::1]:7421"},
		CA:    []byte(strings.Repeat("ca", 100)), Cert: []byte("certificate"), Key: []byte("the private key"),
	}
}

// Credentials last until they are revoked, so every later release must read this one.
func TestTheFormatStays(t *testing.T) {
	const text = "conch-client-1.YTo3NDIwLGI6NzQyMA.Y2E.Y2VydA.a2V5.c1ef76e3"
	want := credential.Credential{Addrs: []string{"a:7420", "b:7420"}, CA: []byte("ca"), Cert: []byte("cert"), Key: []byte("key")}
	if got, err := credential.Parse(text); err != nil || !reflect.DeepEqual(got, want) || want.Encode() != text {
		t.Errorf("%v; it is encoded as %s", err, want.Encode())
	}
}

func TestWhiteSpaceIsIgnored(t *testing.T) {
	text := sample().Encode()
	if got, err := credential.Parse(" " + text[:40] + "\r\n  " + text[40:] + "\n"); err != nil || !reflect.DeepEqual(got, sample()) {
		t.Error(err)
	}
}

func TestEveryTruncationAndTypoIsNamed(t *testing.T) {
	text := sample().Encode()
	for n := len("conch-client-"); n < len(text); n++ {
		if _, err := credential.Parse(text[:n]); err == nil || !strings.Contains(err.Error(), "truncated") {
			t.Fatalf("the first %d characters: %v", n, err)
		}
	}
	for n := len("conch-client-1."); n < len(text); n++ {
		if text[n] == '.' || text[n] == 'x' {
			continue
		}
		if _, err := credential.Parse(text[:n] + "x" + text[n+1:]); err == nil || !strings.Contains(err.Error(), "damaged") {
			t.Fatalf("a typo at %d: %v", n, err)
		}
	}
}

func TestEnvironment(t *testing.T) {
	text, file := sample().Encode(), filepath.Join(t.TempDir(), "credential")
	if err := os.WriteFile(file, []byte("\ufeff"+text+"\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	system.SetHome(t, filepath.Dir(file))
	invitation := "conch-invite-" + strings.Repeat("secret", 20)
	for _, c := range []struct{ name, value, file, want string }{
		{"the value", text, "", ""},
		{"a file", "", file, ""},
		{"quotes", `"` + text + `"`, "", ""},
		{"a file in quotes", "", `"` + file + `"`, ""},
		{"a file in the home directory", "", "~/credential", ""},
		{"a file as the value", file, "", "the name of a file goes into CONCH_CREDENTIAL_FILE"},
		{"a missing file as the value", "/etc/conch-client-1.txt", "", "the name of a file goes into CONCH_CREDENTIAL_FILE"},
		{"an empty file", "", os.DevNull, "it is empty"},
		{"an invitation", invitation, "", "it is an invitation"},
		{"an invitation as a file", "", invitation, "the name of a file"},
		{"both", text, file, "both"},
		{"a missing file", "", file + "x", "CONCH_CREDENTIAL_FILE: open "},
		{"the value as a file", "", text, "the name of a file"},
		{"something else", "secret", "", "CONCH_CREDENTIAL: it is not a client credential"},
		{"a later format", strings.Replace(text, "-1.", "-2.", 1), "", "upgrade"},
	} {
		t.Setenv(credential.Env, c.value)
		t.Setenv(credential.FileEnv, c.file)
		got, err := credential.FromEnvironment()
		switch said := fmt.Sprintf("%v %+v %#v", err, got, got); {
		case c.want == "" && !reflect.DeepEqual(got, sample()), !strings.Contains(said, c.want):
			t.Errorf("%s: %v", c.name, err)
		case strings.Contains(said, text[20:40]), strings.Contains(said, "secret"), strings.Contains(said, "Key"):
			t.Errorf("%s: the secret is shown: %s", c.name, said)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(sample().Encode())
	f.Fuzz(func(t *testing.T, text string) {
		c, err := credential.Parse(text)
		if err != nil {
			return
		}
		_, _ = c.TLS()
		if again, err := credential.Parse(c.Encode()); err != nil || !reflect.DeepEqual(again, c) {
			t.Error(err)
		}
	})
}
