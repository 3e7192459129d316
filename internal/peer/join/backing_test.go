package join

import (
	"encoding/json"
	"testing"

	"github.com/conchlock/conch/algo"
)

func TestHostOfAnEarlierReleaseBacksAnyFounder(t *testing.T) {
	founder := greeting{addr: "a:7400", reply: reply{Empty: true, Backing: &backing{}, key: algo.Key{1}}}
	for answer, backs := range map[string]bool{`{"empty":true}`: true, `{"empty":true,"backing":{}}`: false} {
		host := greeting{addr: "b:7400", reply: reply{key: algo.Key{2}}}
		if err := json.Unmarshal([]byte(answer), &host.reply); err != nil {
			t.Fatal(err)
		}
		if err := checkBacking(founder.key, []greeting{founder, host}); (err == nil) != backs {
			t.Errorf("with the answer %s: %v", answer, err)
		}
	}
}

// The cluster of a member that moves is alive, so a former member beside it must not give up.
func TestMovingMemberIsNotEmpty(t *testing.T) {
	hosts := []greeting{
		{addr: "a:7400", reply: reply{Empty: true, Backing: &backing{Moving: true}}},
		{addr: "b:7400", reply: reply{Empty: true, Backing: &backing{Former: true}}},
	}
	if err := new(joiner).foundFromFile(t.Context(), hosts); err == nil || isRefusal(err) {
		t.Errorf("got %v, want a reason to wait", err)
	}
}
