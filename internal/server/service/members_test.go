package service

import "testing"

func TestOnlyRootAndItsUserOwnAPeer(t *testing.T) {
	for uid, want := range map[uint32]bool{0: true, 998: true, 1000: false, 65534: false} {
		if owns(uid, 998) != want || owns(uid, 0) != (uid == 0) {
			t.Errorf("user %d", uid)
		}
	}
}
