package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/peer/state"
)

// The unit waits for the clock only at the first start, only if NTP is on, and not for ever.
func TestPackagedUnitWaitsForClock(t *testing.T) {
	t.Parallel()
	line := regexp.MustCompile(`(?m)^ExecStartPre=/bin/sh -c '(.*timedatectl.*)'$`).FindStringSubmatch(packaged(t, "systemd/conch.service"))
	if line == nil {
		t.Fatal("the unit does not look at the clock")
	}
	for _, tt := range []struct {
		name, timedatectl string
		restart, warns    bool
		waits             int
	}{
		{name: "synchronized", timedatectl: "echo yes; echo yes"},
		{name: "NTP is off", timedatectl: "echo no; echo no"},
		{name: "no answer", timedatectl: "false"},
		{name: "synchronized later", timedatectl: `echo yes; [ "$slept" = ... ] && echo yes || echo no`, waits: 3},
		{name: "never synchronized", timedatectl: "echo yes; echo no", waits: 20, warns: true},
		{name: "restart", timedatectl: "echo yes; echo no", restart: true},
	} {
		dir := t.TempDir()
		if tt.restart {
			if err := os.WriteFile(filepath.Join(dir, state.File), []byte("x"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		script := fmt.Sprintf("timedatectl() { %s; }; sleep() { slept=$slept.; echo waits; }; %s",
			tt.timedatectl, strings.NewReplacer("$$", "$", "%S/conch", dir).Replace(line[1]))
		out, err := exec.Command("sh", "-c", script).CombinedOutput()
		if err != nil || strings.Count(string(out), "waits") != tt.waits || strings.Contains(string(out), "not synchronized") != tt.warns {
			t.Errorf("%s: %v\n%s", tt.name, err, out)
		}
	}
}
