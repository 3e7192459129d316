package crontab

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const purge = "# conch: purge --max-time 2h\n"

func TestPlainCommentAboveAJobChangesNothing(t *testing.T) {
	want := mustParse(t, purge+nightly)
	for _, comment := range []string{
		"#Ansible: purge",
		"#Ansible: purge @daily at night",
		"# Puppet Name: purge",
		"#",
		"# two\n\t## lines",
		"# m h dom mon dow command",
		"# runs at 0 3 * * *",
		"# keeps 30 days since 2027-01-04, 03:00; ask @ops or daily@example.org first",
		"# mon tue wed thu fri only",
		"# * * * * * * * *",
		"#MAILTO=ops",
		"## conch: old-name",
	} {
		f := mustParse(t, purge+comment+"\n"+nightly)
		j := f.Jobs[0]
		if j.Name != "shop/purge" || j.MaxTime != 2*time.Hour || f.Version != want.Version || len(f.Warnings) > 0 {
			t.Errorf("%q: the job is %s with --max-time %s, in version %s with the warnings %q", comment, j.Name, j.MaxTime, f.Version, f.Warnings)
		}
	}
}

func TestDisabledJobPassesNothingOn(t *testing.T) {
	want := mustParse(t, nightly)
	for _, between := range []string{
		"#0 3 * * * ./purge",
		"# */5 0-6,22 * jan MON-fri ./purge",
		"##\t0\t3\t*\t*\t*\tapp\t./purge",
		"#@daily ./purge",
		"# @Reboot ./purge",
		"#OFF#@hourly ./purge",
		"#DISABLED:0 3 * * * ./purge",
		"# off since 2027-01-04: 0 3 * * mon ./purge",
		"#0 3 * * ./purge",
		"#0 3 * * * 7z a old.7z old",
		"#Ansible: purge\n#* * * * * ./purge\n#Ansible: job",
		"#Ansible: purge\n",
		"# a remark\nA=b",
	} {
		f := mustParse(t, purge+between+"\n"+nightly)
		if j := f.Jobs[0]; j.Name != want.Jobs[0].Name || j.MaxTime != 0 {
			t.Errorf("%q: the next job is %s, with --max-time %s", between, j.Name, j.MaxTime)
		}
		if len(f.Warnings) != 1 || !strings.HasPrefix(f.Warnings[0], "tab:1: this conch comment has no effect") {
			t.Errorf("%q: the warnings are %q", between, f.Warnings)
		}
	}
}

func TestFixedWordsInAnotherCase(t *testing.T) {
	got, want := mustParse(t, "CRON_TZ=utc\n@DAILY ./job").Jobs[0], mustParse(t, "CRON_TZ=UTC\n@daily ./job").Jobs[0]
	if got.Name != want.Name || fmt.Sprint(got.Schedule) != fmt.Sprint(want.Schedule) {
		t.Errorf("got %s at %v, want %s at %v", got.Name, got.Schedule, want.Name, want.Schedule)
	}
}
