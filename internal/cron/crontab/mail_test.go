package crontab

import "testing"

func TestMailSettings(t *testing.T) {
	const plain, bits = "text/plain; charset=UTF-8", "8bit"
	for variables, want := range map[string]Mail{
		"MAILFROM=cron":                  {},
		"MAILTO=root\nMAILTO=''":         {},
		"MAILTO=a+b@example.org , root,": {"a+b@example.org, root", "", plain, bits},
		"MAILTO=root\nMAILFROM=cron@web": {"root", "cron@web", plain, bits},
		"MAILTO=root\nMAILFROM=-oQ":      {"root", "", plain, bits},
		"MAILTO=root\nMAILFROM=a,b":      {"root", "", plain, bits},
		"MAILTO=-oQ/tmp":                 {},
		"MAILTO=a,/tmp/f":                {},
		"MAILTO=a,|sh":                   {},
		"MAILTO=A <a@b>":                 {},
		"MAILTO=a b":                     {},

		"MAILTO=root\nCONTENT_TYPE=text/html\nCONTENT_TRANSFER_ENCODING=base64": {"root", "", "text/html", "base64"},
	} {
		if got := mustParse(t, variables+"\n"+nightly+"MAILTO=later").Jobs[0].Mail; got != want {
			t.Errorf("%q is read as %+v, want %+v", variables, got, want)
		}
	}
}

func TestOnlyTheFileSetsMailTo(t *testing.T) {
	host := testHost()
	host.Env["MAILTO"], host.HasSendmail = "root", true
	f, err := Parse("shop", "tab", []byte(nightly+"MAILTO=\n"+nightly+"MAILTO=ops\n"), host)
	if err != nil || len(f.Warnings) > 0 {
		t.Fatalf("got %+v, %v", f, err)
	}
	if j := f.Jobs[0]; j.HasMailTo() || j.Mail.To != "" {
		t.Errorf("the line above MAILTO has %+v", j)
	}
	if !f.Jobs[1].HasMailTo() {
		t.Error("an empty MAILTO counts as absent")
	}
}
