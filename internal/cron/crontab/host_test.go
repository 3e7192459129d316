package crontab

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestMain gives the tests a directory for time zones. Package time reads ZONEINFO only once.
func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "zones")
	if err == nil {
		err = os.Setenv("ZONEINFO", dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer os.RemoveAll(dir)
	m.Run()
}

// installZone writes a zone with a fixed offset, in the format of RFC 8536.
func installZone(t *testing.T, name string, offset time.Duration) (path string) {
	t.Helper()
	data := append([]byte("TZif"), make([]byte, 32)...)
	for _, n := range []uint32{1, 4, uint32(offset.Seconds())} { // one type of time, the size of its name, and its offset
		data = binary.BigEndian.AppendUint32(data, n)
	}
	data = append(data, "\x00\x00ISL\x00"...)

	path = filepath.Join(os.Getenv("ZONEINFO"), name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestUpdatedZoneIsNoticed(t *testing.T) {
	const text = "CRON_TZ=UTC\n" + nightly + "CRON_TZ=Test/Island\n" + nightly
	now := time.Now()
	installZone(t, "Test/Island", time.Hour)
	f := mustParse(t, text)
	if f.HasOldZone(now) {
		t.Error("an unchanged zone counts as old")
	}

	path := installZone(t, "Test/Island", 2*time.Hour)
	if !f.HasOldZone(now) || mustParse(t, text).HasOldZone(now) {
		t.Error("only the file that was read before the update must have an old zone")
	}

	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if f.HasOldZone(now) {
		t.Error("a missing zone counts as updated")
	}
}

func TestLineFindsConch(t *testing.T) {
	for _, c := range []struct{ conchDir, runnerPath, text, want string }{
		{"/bin", "/bin", "PATH=/sbin\n@daily conch alerts", "/sbin:/bin"},
		{"/bin", "/bin", "PATH=/sbin\n@daily cd /srv && conch lock db -- ./job", "/sbin:/bin"},
		{"/bin", "/bin", "PATH=\n@daily conch alerts", ":/bin"},
		{"/bin", "/sbin", "@daily conch alerts", "/sbin:/bin"},
		{"/bin", "/bin", "PATH=/bin\n@daily conch alerts", "/bin"},
		{"/bin", "/bin", "PATH=/sbin\n@daily ./job\n@daily conch alerts", "/sbin"},
		{"/bin", "", "@daily conch alerts", ""},
		{"/renamed", "/bin", "PATH=/sbin\n@daily ./job conch", "/sbin"},
	} {
		host := testHost()
		host.ConchDir, host.Env["PATH"] = c.conchDir, c.runnerPath
		host.HasUser = func(name string) bool { return name == "conch" } // The Debian package creates that account.
		f, err := Parse("shop", "tab", []byte(c.text+"\nA=b\n"+nightly), host)
		if err != nil {
			t.Errorf("%+v: %v", c, err)
			continue
		}

		if got, _ := f.Jobs[0].variable("PATH"); got != c.want {
			t.Errorf("%+v: the line has the PATH %q", c, got)
		}
		if got, _ := f.Jobs[len(f.Jobs)-1].variable("PATH"); got != "" && got != "/sbin" && got != "/bin" {
			t.Errorf("%+v: a later line has the PATH %q", c, got)
		}
	}
}
