package crontab

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// generatedNames pins the names of lines. Never change a row: after an upgrade, the job of such a
// line would lose its history and its pause.
func generatedNames() []struct{ name, line string } {
	return []struct{ name, line string }{
		{"report-1522ed", `0 3 * * * ./report.sh`},
		{"sync-bab192", `0 3 * * * cd /srv/shop && ./sync >>sync.log 2>&1`},
		{"artisan-ba22ed", `0 3 * * * cd "/srv/my shop"; /usr/bin/php8.2 artisan invoices:send`},
		{"rake-c99ffa", `0 3 * * * /bin/bash -l -c 'cd /srv/releases/20270101 && RAILS_ENV=production bundle exec rake purge'`},
		{"rake-c99ffa", `0 3 * * * /bin/bash -l -c 'cd /srv/releases/20270202 && RAILS_ENV=production bundle exec rake purge'`},
		{"job-8577f9", `0 3 * * * /srv/releases/v2/job /releases /releases/`},
		{"manage-3a50ee", `0 3 * * * source venv/bin/activate && python3 manage.py clearsessions`},
		{"run-parts-ae5ab8", `0 3 * * * test -x /usr/sbin/anacron || ( cd / && run-parts /etc/cron.daily )`},
		{"backup-e57b9c", `0 3 * * * if [ -d /mnt ]; then backup; fi`},
		{"backup-cfc366", `0 3 * * * [ -d /mnt ] && [[ -d /srv ]] && { umask 077; set -e; . ./env; backup; }`},
		{"certbot-f3c6f7", `0 3 * * * sleep $((RANDOM \% 60)); nice -n 19 ionice -c3 timeout 1h certbot renew`},
		{"feed-05c42f", `0 3 * * * chronic nohup sudo env node feed.js`},
		{"mirror-23805a", `0 3 * * * flock -n /run/mirror.lock rsync -a a b`},
		{"stats-f96dfd", `0 3 * * * sh -ec "perl stats.pl"`},
		{"stats-71c8df", `0 3 * * * bash -lc 'ruby stats.rb'`},
		{"clean_up-884fc9", `0 3 * * * "$HOME/bin/clean_up">/dev/null`},
		{"a-program-with-a-very-lo-574bb0", `0 3 * * * a-program-with-a-very-long-name`},
		{"bb11d9", `0 3 * * * ./übersicht`},
		{"b8173b", `0 3 * * * cd /srv`},
		{"mysqldump-a92144", `0 3 * * * mysqldump -phunter2 shop`},
		{"MYSQL-ae7ffa", `0 3 * * * ${MYSQL} -p hunter2`},
		{"curl-868647", `0 3 * * * curl https://app:hunter2@example.org/`},
		{"dump-ae34ce", `0 3 * * * PASSWORD='a hunter2' dump`},
		{"dump-9693eb", `0 3 * * * PASSWORD=$(echo hunter2) dump`},
		{"dump-8fb9d7", `0 3 * * * env "PASSWORD=a hunter2" dump`},
		{"dump-4576a3", `0 3 * * * export PASSWORD='a;hunter2'; dump`},
		{"139018", `0 3 * * * PASSWORD=a\ hunter2 dump`},
		{"c777c4", `0 3 * * * env # hunter2`},
		{"report-1522ed", "0\t3  * * *\tapp  ./report.sh"},
		{"report-ee25f0", "00 03 * * * ./report.sh"},
		{"report-774f6e", "0 3 * * MON ./report.sh"},
		{"report-2aff8c", "@daily ./report.sh"},
	}
}

func TestGeneratedNames(t *testing.T) {
	for _, c := range generatedNames() {
		var got []string
		for _, j := range mustParse(t, "CRON_TZ=Asia/Tokyo\n"+c.line+"\nA=b\n"+c.line+"\n# conch: --lease 2m\n"+c.line).Jobs {
			got = append(got, j.Name)
		}
		if name := "shop/" + c.name; !slices.Equal(got, []string{name, name + "-2", name + "-3"}) {
			t.Errorf("%s: got %q, want %s and its numbers", c.line, got, name)
		}
	}
}

func TestGivenNames(t *testing.T) {
	for given, want := range map[string]string{
		"report": "shop/report", "shop/report": "shop/report", "/report": "report", "blog/report": "shop/blog/report",
		"backup/crontab": "shop/backup/crontab", "db:dump": "shop/db:dump", "/cafe\u0301": "caf\u00e9",
	} {
		f := mustParse(t, "# conch: "+given+"\n"+nightly)
		for _, typed := range []string{given, want} {
			if j, err := f.ForRerun(typed); err != nil || j.Name != want || f.Find(want) != j {
				t.Errorf("%s, asked for as %s: got %+v, %v, want %s", given, typed, j, err, want)
			}
		}
	}
}

func TestForRerunExplains(t *testing.T) {
	f := mustParse(t, "# conch: report\n"+nightly+"# conch: /report\n"+nightly+"# conch: rotate --everywhere\n"+nightly+"# conch: parked\n0 0 30 2 * ./job")
	for given, want := range map[string]string{
		"report":      "write shop/report or /report",
		"reprot":      "did you mean shop/report?",
		"sync-123456": "An edit renames",
		"rotate":      "tab:6: shop/rotate has no record",
		"parked":      "tab:8: the line counts as absent",
	} {
		if _, err := f.ForRerun(given); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", given, err, want)
		}
	}
	for given, line := range map[string]int{"shop/report": 2, "/report": 4} {
		if j, err := f.ForRerun(given); err != nil || j.Line != line {
			t.Errorf("%s: got %+v, %v, want line %d", given, j, err, line)
		}
	}
}

func TestCheckName(t *testing.T) {
	for name, valid := range map[string]bool{
		"www-data": true, "_app.2": true, strings.Repeat("a", 32): true, strings.Repeat("a", 33): false,
		"": false, "-a": false, "./crontab": false, "a/b": false, "a b": false, "a*": false, "é": false,
	} {
		if err := CheckName(name); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}
