package cron

import (
	"encoding/binary"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestMain gives the tests a directory for zones of their own. Package time reads ZONEINFO only once.
func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "zones")
	if err == nil {
		err = os.Setenv("ZONEINFO", dir)
	}
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	m.Run()
}

// installZone writes the data of a zone, as an update of tzdata does. The zone is like UTC until the given
// time, and has the offset from then on.
func (s *site) installZone(name string, from time.Time, offset time.Duration) {
	number := func(n int64) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }
	header := "TZif" + strings.Repeat("\x00", 28) + number(1) + number(2) + number(4) // transitions, offsets, bytes of names
	transition := number(from.Unix()) + "\x01"
	offsets := number(0) + "\x00\x00" + number(int64(offset/time.Second)) + "\x00\x00"
	data := header + transition + offsets + "TST\x00"
	s.must(nil, os.WriteFile(filepath.Join(os.Getenv("ZONEINFO"), name), []byte(data), 0o600))
}

func TestZoneUpdateLosesAndRepeatsNoRun(t *testing.T) {
	for name, c := range map[string]struct {
		schedule string
		update   int // the minute
		offset   time.Duration
		want     string
	}{
		"Later":        {"14 0 * * *", 0, -2 * time.Minute, "6a"},
		"Earlier":      {"14 0 * * *", 0, 2 * time.Minute, "2a"},
		"IntoThePast":  {"16 0 * * *", 3, 4 * time.Minute, "2a"},
		"AfterTheRun":  {"11 0 * * *", 1, -4 * time.Minute, "1a"},
		"AfterTwoRuns": {"11,12 0 * * *", 2, -4 * time.Minute, "1a 2a"},
		"FrequentLine": {"*/3 * * * *", 2, -3 * time.Minute, "2a 5a"},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(s *site) {
				s.installZone(name, time.Unix(0, 0), 0)
				s.write("a", "CRON_TZ="+name, c.schedule+" bill", "# conch: --overlap", c.schedule+" dispatch", "# conch: --everywhere", c.schedule+" chore")
				s.start("a")
				s.write("a", "a bad line") // The version in use must follow the zone all the same.
				s.until(c.update, 30)
				s.installZone(name, time.Unix(0, 0), c.offset)
				s.until(7, 30)
				for _, work := range []string{"bill", "dispatch", "chore"} {
					s.expect(work, c.want)
				}
			})
		})
	}
}

func TestCancelledChangeOfTheClocksRepeatsNoRun(t *testing.T) {
	onSite(t, func(s *site) {
		change := s.epoch.Add(3 * time.Minute)
		s.installZone("Cancelled", change, time.Hour) // It would skip the time of the lines.
		s.write("a", "CRON_TZ=Cancelled", "15 0 * * * bill", "# conch: --overlap", "15 0 * * * dispatch")
		s.start("a")
		s.installZone("Cancelled", change, 0)
		s.until(5, 30)
		s.expect("bill", "5a")
		s.expect("dispatch", "5a")
	})
}

func TestEditedZoneIsANewSchedule(t *testing.T) {
	onSite(t, func(s *site) {
		s.installZone("West", time.Unix(0, 0), -2*time.Minute)
		lines := []string{"# conch: bill", atOne + "bill", "# conch: dispatch --overlap", atOne + "dispatch"}
		s.write("a", lines...)
		s.start("a")
		s.until(1, 30)
		s.write("a", append([]string{"CRON_TZ=West"}, lines...)...)
		s.until(3, 30)
		s.expect("bill", "1a 3a")
		s.expect("dispatch", "1a 3a")
	})
}
