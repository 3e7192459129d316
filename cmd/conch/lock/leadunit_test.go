package lock

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
)

func TestLeadChecksForUnits(t *testing.T) {
	t.Parallel()
	const refused, warned, accepted = "would soon run on every machine", "If the unit must run on only one machine", ""
	for line, want := range map[string]string{
		"systemctl start app":                             refused,
		"systemctl start --wait app":                      refused,
		"sudo /bin/systemctl --user restart app":          refused,
		"exec sudo -n -u root systemctl -M web start app": refused,
		`systemctl start "app@$HOST" >/dev/null 2>&1;`:    refused,
		"systemctl start db && systemctl restart app":     refused,
		"sh -c 'systemctl start app'":                     refused,
		"systemctl start cache && exec ./app":             warned,
		"systemctl start cache\n./app":                    warned,
		"systemctl is-active db && ./app start":           accepted,
		"systemctl stop start":                            accepted,
		"./app systemctl start db":                        accepted,
		"systemctl -M":                                    accepted,
		"sudo":                                            accepted,
	} {
		forms := [][]string{{"-c", line}, {"--", "sh", "-c", line}}
		if !strings.ContainsAny(line, "&'\n") {
			forms = append(forms, append([]string{"--"}, strings.Fields(line)...))
		}

		for _, form := range forms {
			// The long note is refused next, so that no command is looked up or run.
			args := append([]string{"lead", "x", "--note", strings.Repeat("x", 1<<20)}, form...)
			code, _, stderr := conchtest.Run(t, program(), args...)
			goesOn, mentions := strings.Contains(stderr, "--note has"), strings.Contains(stderr, "ExecStart")
			if code != exit.Misused || !strings.Contains(stderr, want) || goesOn != (want != refused) || mentions != (want != accepted) {
				t.Errorf("%q: exit %d, want %q: %s", form, code, want, stderr)
			}
		}
	}
}
