package ask

import (
	"archive/zip"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/view"
)

func loadZone(t *testing.T, name string) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// expectCovers checks that a text names a minute or second that has a given instant.
func expectCovers(t *testing.T, text string, instant, now time.Time) {
	t.Helper()
	from, to, err := parseTime(text, now)
	if err != nil || instant.Before(from) || instant.After(to) || to.Sub(from) > time.Minute {
		t.Errorf("%q in %s: got %s to %s and %v, want %s", text, now.Location(), from, to, err, instant)
	}
}

func TestTimeNamesAMinuteOrASecond(t *testing.T) {
	now := time.Date(2027, 1, 5, 9, 30, 0, 0, loadZone(t, "Europe/Berlin"))
	for text, want := range map[string]string{
		"03:00":                   "2027-01-05T02:00:00Z 1m0s",
		"3:00:15":                 "2027-01-05T02:00:15Z 1s",
		"23:00":                   "2027-01-04T22:00:00Z 1m0s",
		"2026-12-24 18:00":        "2026-12-24T17:00:00Z 1m0s",
		"2026-12-24T18:00:01Z":    "2026-12-24T18:00:01Z 1s",
		"2026-12-24T18:00-05:00":  "2026-12-24T23:00:00Z 1m0s",
		"02-29 12:00":             "2024-02-29T11:00:00Z 1m0s",
		"2026-10-25 02:30 +02:00": "2026-10-25T00:30:00Z 1m0s",
		"2026-10-25 02:30 CET":    "2026-10-25T01:30:00Z 1m0s",

		// The pages leave the wording to the browser.
		"Dec 24, 18:00:01 UTC":            "2026-12-24T18:00:01Z 1s",
		"Dec 24 at 19:00:01 GMT+1":        "2026-12-24T18:00:01Z 1s",
		"Dec 24, 2026, 23:30:01 GMT+5:30": "2026-12-24T18:00:01Z 1s",
		"Dec 24, 2026, 14:30:01 GMT-3:30": "2026-12-24T18:00:01Z 1s",
	} {
		from, to, err := parseTime(text, now)
		if got := from.UTC().Format(time.RFC3339) + " " + (to.Sub(from) + 1).String(); got != want || err != nil {
			t.Errorf("%s: got %s and %v, want %s", text, got, err, want)
		}
	}
}

func TestUnclearTimeIsRefused(t *testing.T) {
	now := time.Date(2026, 10, 25, 9, 30, 0, 0, loadZone(t, "Europe/Berlin"))
	for text, want := range map[string]string{
		"02:30":                   "add +02:00 for the first time (CEST), or +01:00 for the second (CET)",
		"10-25 02:30:15.1":        "has occurred twice",
		"2026-03-29 02:30":        "was skipped",
		"03:00 IST":               "replace that name by +01:00 or +02:00 or +05:30",
		"03:00 PM":                "unknown zone PM",
		"03:00 +25:00":            "unknown zone +25:00",
		"2026-10-25 10:00":        "in the future",
		"2026-10-26T00:00:00Z/1h": "in the future",
		"2026-02-30 03:00":        "is no time",
		"24:00":                   "is no time",
		"yesterday 03:00":         "is no time",
		"":                        "is no time",
	} {
		if from, _, err := parseTime(text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %s and %v, want %q", text, from, err, want)
		}
	}

	first := time.Date(2026, 10, 25, 0, 30, 0, 0, time.UTC)
	expectCovers(t, "02:30", first, first.Add(45*time.Minute).In(now.Location())) // The second has yet to come.
}

// layoutOf returns the text of an expression that consists of strings and the layouts of package time.
func layoutOf(e ast.Expr) string {
	named := map[string]string{
		"ANSIC": time.ANSIC, "UnixDate": time.UnixDate, "RFC822": time.RFC822, "RFC822Z": time.RFC822Z, "RFC850": time.RFC850,
		"RFC1123": time.RFC1123, "RFC1123Z": time.RFC1123Z, "RFC3339": time.RFC3339, "RFC3339Nano": time.RFC3339Nano,
		"Stamp": time.Stamp, "StampMilli": time.StampMilli, "StampMicro": time.StampMicro, "StampNano": time.StampNano,
		"Kitchen": time.Kitchen, "DateTime": time.DateTime, "DateOnly": time.DateOnly, "TimeOnly": time.TimeOnly,
	}
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // A number has no text.
		return text
	case *ast.SelectorExpr:
		return named[e.Sel.Name]
	case *ast.BinaryExpr:
		return layoutOf(e.X) + layoutOf(e.Y)
	}
	return ""
}

// layoutsInCode returns each layout with a time of day that the command or a peer has, with one of its files.
func layoutsInCode(t *testing.T) map[string]string {
	t.Helper()
	layouts := make(map[string]string)
	mayHaveOne := regexp.MustCompile(`Format\(|:04`)
	visit := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		if err != nil || !mayHaveOne.Match(source) {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, source, 0)
		if err != nil {
			return err
		}

		for node := range ast.Preorder(file) {
			if e, ok := node.(ast.Expr); ok && strings.Contains(layoutOf(e), ":04") {
				layouts[layoutOf(e)] = path
			}
		}
		return nil
	}
	for _, dir := range []string{"client", "cmd", "internal", "view"} {
		if err := filepath.WalkDir(filepath.Join("..", "..", "..", dir), visit); err != nil {
			t.Fatal(err)
		}
	}
	return layouts
}

func TestEachPrintedTimeIsTaken(t *testing.T) {
	layouts := layoutsInCode(t)
	if len(layouts) < 10 {
		t.Fatalf("the search has found only %v", layouts)
	}

	instant := time.Date(2027, 1, 4, 23, 23, 7, 123456789, time.UTC)
	now := instant.Add(3 * time.Hour)
	zones := []string{"UTC", "Europe/Berlin", "America/St_Johns", "America/Sao_Paulo", "Asia/Kathmandu", "Pacific/Auckland"}
	for layout, file := range layouts {
		t.Run(filepath.Base(file), func(t *testing.T) {
			for _, name := range zones {
				zone := loadZone(t, name)
				if strings.HasSuffix(layout, "UTC") {
					zone = time.UTC
				}
				text := instant.In(zone).Format(layout)
				expectCovers(t, text, instant, now.In(zone))

				if namesZone := regexp.MustCompile(`MST|UTC|07`).MatchString(layout); namesZone {
					expectCovers(t, text, instant, now.In(loadZone(t, "Asia/Tokyo")))
				}
			}
		})
	}
}

// The table leaves out parts of a time, so its age matters.
func TestTimesOfTheTableAreTaken(t *testing.T) {
	now := time.Date(2027, 1, 5, 9, 30, 0, 0, loadZone(t, "Europe/Berlin"))
	for age := time.Minute; age < 3*365*24*time.Hour; age += age / 3 {
		hold := view.Hold{Lock: "x", Start: now.Add(-age), End: now.Add(-age + 30*time.Second), Outcome: view.OutcomeReleased}
		var out strings.Builder
		if err := show.Holds(&out, &view.Holds{At: now, Holds: []view.Hold{hold}}, view.HoldsQuery{}, now.Location()); err != nil {
			t.Fatal(err)
		}

		cells := regexp.MustCompile(`  +`).Split(strings.Split(out.String(), "\n")[1], -1)
		expectCovers(t, cells[1], hold.Start, now)
		expectCovers(t, cells[2], hold.End, now)
	}
}

func TestKeyOfARunNamesItsPeriod(t *testing.T) {
	must := func(s period.Schedule, err error) period.Schedule {
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	began := time.Date(2027, 1, 5, 2, 0, 1, 0, time.UTC)
	for length, s := range map[time.Duration]period.Schedule{
		time.Minute:    must(period.Cron("0 3 * * *", "Europe/Berlin")),
		time.Hour:      must(period.New("1h", "", 0)),
		6 * time.Hour:  must(period.New("6h", "Asia/Kolkata", 0)),
		24 * time.Hour: must(period.New("day", "Europe/Berlin", 0)),
	} {
		p := s.At(began)
		from, to, err := parseTime(p.Key(), began)
		if err != nil || !from.Equal(p.Start()) || to.Sub(from)+1 != length {
			t.Errorf("%s: got %s to %s and %v", p.Key(), from, to, err)
		}
	}
}

// A job may have any zone. Its name must lead to the right time, or to an error that offers the right offset.
func TestNameOfEachZoneIsKnown(t *testing.T) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Skipf("the list of zones comes with Go: %v", err)
	}
	database, err := zip.OpenReader(filepath.Join(strings.TrimSpace(string(root)), "lib", "time", "zoneinfo.zip"))
	if err != nil {
		t.Skipf("this installation of Go has no list of zones: %v", err)
	}
	defer database.Close()

	for _, file := range database.File {
		for _, month := range []time.Month{time.January, time.July} {
			instant := time.Date(2027, month, 15, 12, 0, 0, 0, loadZone(t, file.Name))
			text, now := instant.Format("15:04 MST"), instant.Add(time.Hour)
			expectCovers(t, text, instant, now)

			if offsets := zoneOffsets[instant.Format("MST")]; len(offsets) > 1 && slices.Contains(offsets, instant.Format("-07:00")) {
				text = instant.Format("15:04 -07:00")
			}
			expectCovers(t, text, instant, now.UTC())
		}
	}
}
