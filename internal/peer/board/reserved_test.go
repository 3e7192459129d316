package board

import (
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/peer/node/lockview"
)

func TestStaleCopies(t *testing.T) {
	now := time.Now()
	voter := func(locks ...lockview.LockState) report {
		return report{at: now, Report: Report{Locks: locks, Reserved: lockview.Reserved{Majority: 2}}}
	}
	stores := func(nonce uint64, left time.Duration) report {
		text, err := (&memo.Memo{Reservation: &reservation.Reservation{Token: 1, Nonce: nonce, Length: time.Hour}}).Encode()
		if err != nil {
			t.Fatal(err)
		}
		return voter(lockview.LockState{Name: "x", Memo: algo.Memo{Number: algo.Token(nonce), Text: string(text)}, Nonce: nonce, ReservedFor: left})
	}
	cut, silent, erased := voter(), stores(2, 5), voter(lockview.LockState{Name: "x"})
	cut.Reserved.Cut, silent.silent = "m", true
	for _, tt := range []struct {
		name    string
		reports []report
		left    time.Duration // 0 if the lock is free
		doubted int
	}{
		{"one has missed a renewal", []report{stores(2, 1), stores(3, 9), stores(3, 7)}, 7, 0},
		{"one has missed the beginning", []report{voter(), stores(2, 5), stores(2, 5)}, 5, 0},
		{"one has missed the removal", []report{stores(2, 5), voter(), voter()}, 0, 0},
		{"one lists a newer memo", []report{stores(2, 5), voter(lockview.LockState{Name: "x", Memo: algo.Memo{Number: 3}})}, 0, 0},
		{"two disagree", []report{stores(2, 5), voter()}, 5, 1},
		{"the other lists end early", []report{stores(2, 5), cut, cut}, 5, 0},
		{"only a silent peer knows it", []report{silent, erased, erased}, 0, 0},
	} {
		locks, _, doubted := merge(tt.reports, now)
		var left time.Duration
		if len(locks) > 0 {
			left = locks[0].Holder.Reservation.Until.Sub(now)
		}
		if left != tt.left || len(doubted) != tt.doubted {
			t.Errorf("%s: %v is left and %d locks are in doubt, want %v and %d", tt.name, left, len(doubted), tt.left, tt.doubted)
		}
	}
}
