package archtest

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A new method would break every mock of the service's Go interface.
func TestReleasedServicesGetNoMethods(t *testing.T) {
	t.Parallel()
	want := map[string]string{
		"HoldHistory": "Holds",
		"Locks":       "Open KeepAlive Watch Close Acquire Cancel Release Recall SetNote Begin Fail Complete Remember Downgrade Ticket Resume AllowReservations Reserve",
		"Members":     "Invite InviteClient InviteLimitedClient List Revoke Remove Leave",
		"Peers":       "Get Watch",
		"Records":     "ListJobs Forget PauseJob ResumeJob Prune GetNote PutNote Backup Restore",
		"Views":       "Get Watch Ask End",
		"Voters":      "Get Change",
	}
	got := make(map[string]string)
	declaration := regexp.MustCompile(`(?m)^\s*(service|rpc)\s+(\w+)`)
	schemas, _ := filepath.Glob("../../proto/conch/v1/*.proto")
	for _, schema := range schemas {
		text, err := os.ReadFile(schema)
		if err != nil {
			t.Fatal(err)
		}
		var service string
		for _, m := range declaration.FindAllStringSubmatch(string(text), -1) {
			if m[1] == "service" {
				service = m[2]
			} else {
				got[service] = strings.TrimSpace(got[service] + " " + m[2])
			}
		}
	}
	if !maps.Equal(got, want) {
		t.Errorf("put a new call into a new service, and list that service here\ngot  %q\nwant %q", got, want)
	}
}
