package cron

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// A container that is killed during a stop leaves its jobs locked until their leases end, and msmtp
// needs a temporary file.
func TestComposeServiceCanStopAndMail(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("../../../packaging/compose/compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	_, service, _ := strings.Cut(string(file), "\n  cron:\n")
	service, _, _ = strings.Cut(service, "\n\n")

	drain, err := Command().Flags().GetDuration("drain")
	if err != nil {
		t.Fatal(err)
	}
	setting := regexp.MustCompile(`stop_grace_period: (\S+)`).FindStringSubmatch(service)
	if setting == nil {
		t.Fatal("the service has no stop_grace_period")
	}
	if grace, err := time.ParseDuration(setting[1]); err != nil || grace <= drain+endTime {
		t.Errorf("stop_grace_period is %s, but a stop can take %s", setting[1], drain+endTime)
	}

	if !strings.Contains(service, "tmpfs: [/tmp]") {
		t.Error("the service cannot write to /tmp")
	}
}
