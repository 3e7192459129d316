package transport

import (
	"reflect"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/peer/holdlog"
)

func TestEntryOfTheHistoryArrivesWhole(t *testing.T) {
	at := time.Unix(1000, 0).UTC()
	sent := []holdlog.Entry{{
		At: at, Event: holdlog.Lost, Lock: "app", Token: 7, Move: 1, Kind: "leader", Label: "deploy", Host: "web", Peer: "a",
		Since: at.Add(-time.Second), Reason: "cut off", Asked: at.Add(-time.Minute), Doubtful: true,
	}}
	if got := decodeHistory(encodeHistory(&holdlog.Answer{Entries: sent})).Entries; !reflect.DeepEqual(got, sent) {
		t.Errorf("got %+v, want %+v", got, sent)
	}
}
