package memo_test

import (
	"encoding/json"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/rpc/viewcodec"
)

// One job that cannot be encoded would make the list of all jobs fail.
func TestEveryJobCanBeEncoded(t *testing.T) {
	now := time.Date(2026, 12, 18, 0, 0, 0, 0, time.UTC)
	for _, r := range []memo.Run{
		{Key: "9999-12-31T00:00:00Z/24h", At: now},
		{Key: "9999-12-01T00:00/month/Pacific/Honolulu", At: now},
		{Key: "0000-01-01T00:00:00Z/24h", At: now},
		{Key: "late clock", At: now.AddDate(9000, 0, 0)},
		{Key: "early clock", At: now.AddDate(-9000, 0, 0)},
	} {
		var failed, succeeded memo.Memo
		if _, err := failed.BeginStart(memo.Start{Run: r}, 1); err != nil {
			t.Fatal(err)
		}
		if err := succeeded.Add(r); err != nil {
			t.Fatal(err)
		}
		for _, m := range []*memo.Memo{&failed, &succeeded} {
			job := m.Job("odd", 0, now)
			if _, err := json.Marshal(job); err != nil {
				t.Errorf("%s: %v", r.Key, err)
			}
			if _, err := protojson.Marshal(viewcodec.EncodeJob(&job)); err != nil {
				t.Errorf("%s: %v", r.Key, err)
			}
		}
	}
}
