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
