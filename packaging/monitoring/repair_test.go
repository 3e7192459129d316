package monitoring_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// A series has one value while all is well, and another during a fault.
type series struct{ name, labels, well, faulty string }

// samples returns a sample a minute: the fault lasts from minute 5 to minute 24.
func (s series) samples() string {
	faulty := s.faulty + "x19"
	if s.faulty == "stale" {
		faulty = "stale _x19"
	}
	return fmt.Sprintf("%sx4 %s %sx75", s.well, faulty, s.well)
}

// faults returns a fault for each alert. Peer a is ready unless the fault says otherwise.
func faults() map[string][]series {
	const a, b = `instance="a"`, `instance="b"`
	return map[string][]series{
		"ConchClusterDown":  {{"conch_ready", a, "1", "stale"}, {"up", a, "1", "0"}},
		"ConchNoMajority":   {{"conch_ready", a, "1", "0"}},
		"ConchPeerNotReady": {{"conch_ready", b, "1", "0"}},
		"ConchVoterAbsent":  {{"conch_peer_up", a + `, peer="b", voter="true"`, "1", "0"}},
		"ConchVoterWiped":   {{"conch_voter_state", a + `, peer="b", state="wiped"`, "0", "1"}},
		"ConchNoFailureTolerance": {
			{"conch_failure_tolerance", a, "1", "0"},
			{"conch_voter_state", a + `, peer="a", state="up"`, "1", "1"},
			{"conch_voter_state", a + `, peer="b", state="up"`, "1", "1"},
			{"conch_voter_state", a + `, peer="c", state="up"`, "1", "0"},
		},
		"ConchPeerNotScraped":    {{"conch_peer_up", a + `, peer="b", voter="true"`, "1", "1"}, {"conch_voter_state", b + `, peer="b", state="up"`, "1", "stale"}},
		"ConchTooFewVoters":      {{"conch_cluster_trouble", a + `, kind="too_few_voters"`, "0", "1"}},
		"ConchBrokenLink":        {{"conch_cluster_trouble", a + `, kind="broken_link"`, "0", "1"}},
		"ConchClocksDiffer":      {{"conch_cluster_trouble", a + `, kind="clocks"`, "0", "1"}},
		"ConchVotesInOneSite":    {{"conch_cluster_trouble", a + `, kind="site"`, "0", "1"}},
		"ConchJobOverdue":        {{"conch_job_overdue", a + `, lock="x"`, "0", "1"}},
		"ConchJobFailing":        {{"conch_job_failing", a + `, lock="x"`, "0", "1"}},
		"ConchJobHung":           {{"conch_job_state", a + `, lock="x", state="hung"`, "0", "1"}},
		"ConchJobPausedLong":     {{"conch_job_pause_overlong", a + `, lock="x"`, "0", "1"}},
		"ConchJobsUnknown":       {{"conch_jobs_known", a, "1", "0"}},
		"ConchStoreNearlyFull":   {{"conch_store_used_bytes", a, "10", "90"}, {"conch_store_limit_bytes", a, "100", "100"}},
		"ConchDiskNearlyFull":    {{"conch_store_trouble", a + `, kind="disk_low"`, "0", "1"}},
		"ConchDiskFailing":       {{"conch_store_trouble", a + `, kind="failing"`, "0", "1"}},
		"ConchStateDeleted":      {{"conch_store_trouble", a + `, kind="deleted"`, "0", "1"}},
		"ConchStateMoved":        {{"conch_store_trouble", a + `, kind="moved"`, "0", "1"}},
		"ConchStoreBlank":        {{"conch_store_trouble", a + `, kind="blank"`, "0", "1"}},
		"ConchCertificateEnding": {{"conch_certificate_end_timestamp_seconds", a + `, peer="a"`, "31536000", "604800"}},
	}
}

// events returns the samples for the alerts that end by themselves. Each event is at minute 20.
func events() map[string]map[string]string {
	return map[string]map[string]string{
		"ConchJobMissed": {`conch_job_last_missed_timestamp_seconds{job="conch", instance="a", lock="x"}`: "0x19 1200x80"},
		"ConchHoldLost":  {`conch_lock_losses_total{job="conch", instance="a", lock="x"}`: "0x19 1x80"},
	}
}

// Each alert is silent at first, fires alone during its fault, and clears afterwards.
func TestAlertsFireAndClear(t *testing.T) {
	longtest.Skip(t)
	type object = map[string]any
	inputs := events()
	for alert, fault := range faults() {
		inputs[alert] = make(map[string]string)
		for _, s := range fault {
			inputs[alert][fmt.Sprintf(`%s{job="conch", %s}`, s.name, s.labels)] = s.samples()
		}
	}
	var tests []object
	for _, found := range regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(read(t, "alerts.yaml"), -1) {
		alert, input := found[1], inputs[found[1]]
		if input == nil {
			t.Errorf("no fault is listed for %s", alert)
			continue
		}
		var list []object
		if ready := `conch_ready{job="conch", instance="a"}`; input[ready] == "" {
			input[ready] = "1x100"
		}
		for name, values := range input {
			list = append(list, object{"series": name, "values": values})
		}
		cleared := "31m"
		if alert == "ConchJobMissed" {
			cleared = "81m" // It lasts for an hour.
		}
		const firing = `group by (alertname) (ALERTS{alertstate="firing"})`
		tests = append(tests, object{"name": alert, "interval": "1m", "input_series": list, "promql_expr_test": []object{
			{"expr": firing, "eval_time": "4m"},
			{"expr": firing, "eval_time": "24m", "exp_samples": []object{{"labels": `{alertname="` + alert + `"}`, "value": 1}}},
			{"expr": firing, "eval_time": cleared},
		}})
	}
	text, err := json.Marshal(object{"rule_files": []string{"alerts.yaml"}, "evaluation_interval": "1m", "tests": tests})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, content := range map[string]string{"alerts.yaml": read(t, "alerts.yaml"), "test.json": string(text)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	promtool(t, "test", "rules", filepath.Join(dir, "test.json"))
}
