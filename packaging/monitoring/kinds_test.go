package monitoring_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/conchlock/conch/view"
)

func TestEachKindOfWarningHasAnAlertOrAReason(t *testing.T) {
	covered := map[view.ProblemKind]struct{ alert, whyNone string }{
		view.ProblemNotReady:     {alert: "ConchPeerNotReady"},
		view.ProblemVoterAbsent:  {alert: "ConchVoterAbsent"},
		view.ProblemVoterWiped:   {alert: "ConchVoterWiped"},
		view.ProblemTooFewVoters: {alert: "ConchTooFewVoters"},
		view.ProblemBrokenLink:   {alert: "ConchBrokenLink"},
		view.ProblemClocks:       {alert: "ConchClocksDiffer"},
		view.ProblemSite:         {alert: "ConchVotesInOneSite"},
		view.ProblemDiskFailing:  {alert: "ConchDiskFailing"},
		view.ProblemDiskLow:      {alert: "ConchDiskNearlyFull"},
		view.ProblemStoreBlank:   {alert: "ConchStoreBlank"},
		view.ProblemStoreDamaged: {alert: "ConchStoreBlank"},
		view.ProblemStoreFull:    {alert: "ConchStoreNearlyFull"},
		view.ProblemStateMoved:   {alert: "ConchStateMoved"},
		view.ProblemStateDeleted: {alert: "ConchStateDeleted"},

		view.ProblemNewAddress:    {whyNone: "A move ends by itself. If it cannot, ConchVoterAbsent or ConchNoMajority fires."},
		view.ProblemCopy:          {whyNone: "The members refuse the copy while the original runs."},
		view.ProblemSlowLink:      {whyNone: "A lag lowers the failure tolerance, so ConchNoFailureTolerance or ConchPeerNotReady fires once it matters."},
		view.ProblemVoterMute:     {whyNone: "No peer reports it. Only conch status and conch alerts make the call that finds it."},
		view.ProblemRules:         {whyNone: "An operator has installed these rules, and locks work as before."},
		view.ProblemOldRelease:    {whyNone: "No peer reports it."},
		view.ProblemStaleSecrets:  {whyNone: "The secret may be unused, and a running client learns the new addresses."},
		view.ProblemStoreVolatile: {whyNone: "An operator has chosen this setting, which no cluster from conch init can have."},
	}
	kinds := regexp.MustCompile(`ProblemKind = "(\w+)"`).FindAllStringSubmatch(read(t, "../../view/problem.go"), -1)
	if len(kinds) != len(covered) {
		t.Errorf("package view has %d kinds, and this test has %d", len(kinds), len(covered))
	}
	alerts := read(t, "alerts.yaml")
	for _, kind := range kinds {
		if c := covered[view.ProblemKind(kind[1])]; c.whyNone == "" && !strings.Contains(alerts, "- alert: "+c.alert+"\n") {
			t.Errorf("the warning %s has neither an alert nor a reason why not", kind[1])
		}
	}
}
