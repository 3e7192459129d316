package cron

import (
	"encoding/binary"
	"log"
	"os"
	"path/filepath"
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

// installZone writes the data of a zone with a fixed offset, as an update of tzdata does.
func (s *site) installZone(name string, offset time.Duration) {
	data := append([]byte("TZif"), make([]byte, 32)...)               // no transitions
	for _, word := range []int32{1, 4, int32(offset / time.Second)} { // one type, and the size of its name
		data = binary.BigEndian.AppendUint32(data, uint32(word))
	}
	data = append(data, "\x00\x00TST\x00"...)
	s.must(nil, os.WriteFile(filepath.Join(os.Getenv("ZONEINFO"), name), data, 0o600))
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
		"FrequentLine": {"*/3 * * * *", 2, -3 * time.Minute, "2a 5a"},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(s *site) {
				s.installZone(name, 0)
				s.write("a", "CRON_TZ="+name, c.schedule+" bill", "# conch: --overlap", c.schedule+" dispatch", "# conch: --everywhere", c.schedule+" chore")
				s.start("a")
				s.write("a", "a bad line") // The version in use must follow the zone all the same.
				s.until(c.update, 30)
				s.installZone(name, c.offset)
				s.until(7, 30)
				for _, work := range []string{"bill", "dispatch", "chore"} {
					s.expect(work, c.want)
				}
			})
		})
	}
}
