package secret_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/access/secret"
)

// kind has two secrets of one kind, and their parser, which returns the secret that it has read.
type kind struct {
	one, other string
	parse      func(string) (string, error)
}

func kinds() []kind {
	invitation := func() string { return invite.New([]string{"a:7400"}, [32]byte{1}, false, time.Now()).Encode() }
	client := func(key string) string {
		return credential.Credential{CA: []byte(strings.Repeat("ca", 50)), Key: []byte(key)}.Encode()
	}
	return []kind{{invitation(), invitation(), encoded(invite.Parse)}, {client("one"), client("other"), encoded(credential.Parse)}}
}

func encoded[T interface{ Encode() string }](parse func(string) (T, error)) func(string) (string, error) {
	return func(text string) (string, error) {
		parsed, err := parse(text)
		if err != nil {
			return "", err
		}
		return parsed.Encode(), nil
	}
}

// The Python package is tested with the same file. A form has a secret in three pieces.
func TestForms(t *testing.T) {
	data, err := os.ReadFile("testdata/forms.json")
	if err != nil {
		t.Fatal(err)
	}
	var forms map[string]string
	if err := json.Unmarshal(data, &forms); err != nil {
		t.Fatal(err)
	}
	forms["UTF-16"] = ""
	for _, k := range kinds() {
		for name, form := range forms {
			text := strings.NewReplacer("{1}", k.one[:6], "{2}", k.one[6:72], "{3}", k.one[72:]).Replace(form)
			if name == "UTF-16" {
				text = "\xff\xfe" + strings.Join(strings.Split(k.one+"\r\n", ""), "\x00") + "\x00"
			}
			if got, err := k.parse(text); got != k.one {
				t.Errorf("%.12s, %s: %v", k.one, name, err)
			}
		}
	}
}

func TestErrorsNameTheCauseAndNotTheSecret(t *testing.T) {
	all := kinds()
	for i, k := range all {
		for text, want := range map[string]string{
			" \n":                   "empty",
			"hello":                 "not a",
			k.one + "\n" + k.other:  "several",
			`"` + k.one[:90] + `"`:  "truncated",
			k.one[:80] + k.one[81:]: "damaged",
			k.one + "x":             "damaged",
			all[1-i].one:            []string{"is a client's credential", "is an invitation"}[i],
		} {
			if _, err := k.parse(text); err == nil || !strings.Contains(err.Error(), want) || secret.In(err.Error()) {
				t.Errorf("%.12s: got %v, want %q", k.one, err, want)
			}
		}
	}
}

func TestHide(t *testing.T) {
	for _, k := range kinds() {
		wrapped := k.one[:40] + "\r\n> " + k.one[40:80] + "\n" + k.one[80:]
		for _, text := range []string{`"` + k.one + `"`, `"` + wrapped + `"`, fmt.Sprintf("%q", wrapped)} {
			if got, want := secret.Hide(text+" is wrong"), `"`+k.one[:13]+`..." is wrong`; got != want || !secret.In(text) {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
	if path := "/etc/conch-client-1.credential"; secret.In(path) || secret.Hide(path) != path {
		t.Errorf("%s is taken for a secret", path)
	}
}

func TestLongAddressIsNoSecret(t *testing.T) {
	for _, addr := range []string{
		"conch-client-nlb-0123456789abcdef.elb.ap-southeast-2.example.invalid:7420",
		"conch-client-NLB-0123456789ABCDEF.elb.ap-southeast-2.example.invalid:7420",
		"conch-client-1.conch-client.billing-production.svc.cluster.example.invalid:7420",
		"conch-invite-nlb-0123456789abcdef.elb.ap-southeast-2.example.invalid:7420",
		"unix:/run/conch-client-" + strings.Repeat("0f", 32) + "/conch.sock",
	} {
		if secret.In(addr) {
			t.Errorf("%s is taken for a secret", addr)
		}
		for _, k := range kinds() {
			if got, want := secret.Hide(addr+","+k.one[:70]), addr+","+k.one[:13]+"..."; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	}
}
