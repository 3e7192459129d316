package memo

import (
	"bytes"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/conchlock/conch/internal/jobs/reservation"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

func someReservation() *reservation.Reservation {
	return &reservation.Reservation{
		Owner: reservation.HashOf("build-17"), Client: reservation.HashOf("user:ci"), Token: 4711, Length: time.Second, Nonce: 1,
		Label: "build-17 from ci@runner", Peer: "web1", Since: time.Unix(1798000000, 0), Renewed: time.Unix(1798000060, 0),
	}
}

func storedForm(t *testing.T, m *Memo) []byte {
	t.Helper()
	encoded, err := m.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

// The fixture is a memo as release 0.6 stores it, and never changes.
func TestStoredReservationOpens(t *testing.T) {
	stored, err := os.ReadFile("testdata/reserved-0.6.binpb")
	if err != nil {
		t.Fatal(err)
	}
	m, err := Decode(stored)
	if err != nil || !IsReserved(string(stored)) || *m.Reservation != *someReservation() || string(m.Note()) != "note" {
		t.Fatalf("got %+v, %v", m, err)
	}
	if !bytes.Equal(storedForm(t, m), stored) {
		t.Error("the memo is encoded in another way now")
	}
}

// A full store refuses a memo that grows.
func TestRenewalAndReleaseTakeNoRoom(t *testing.T) {
	m := &Memo{Reservation: someReservation()}
	r, before := m.Reservation, len(storedForm(t, m))
	r.Length, r.Nonce, r.Closed, r.Renewed = 720*time.Hour, math.MaxUint64, true, r.Renewed.AddDate(100, 0, 0).Add(1)
	if after := len(storedForm(t, m)); after != before {
		t.Errorf("%d bytes have become %d", before, after)
	}
}

func TestReservationIsThePeers(t *testing.T) {
	forged, err := FromMessage(&conchv1.Memo{Reservation: &conchv1.StoredReservation{Nonce: 1}})
	if err != nil || len(storedForm(t, forged)) > 0 {
		t.Fatalf("a client has reserved a lock: %v", err)
	}
	m := &Memo{Reservation: someReservation()}
	if m.Replace(forged); !IsReserved(string(storedForm(t, m))) {
		t.Error("a client's write has removed the reservation")
	}
	if changed, _ := forged.Restore(m); changed || proto.Size(m.Message()) > 0 || !bytes.Equal(m.Digest(), forged.Digest()) {
		t.Error("a restore, a message or a digest has the reservation")
	}
}

func TestFullMemoMakesRoomForAReservation(t *testing.T) {
	m := new(Memo)
	for range MaxRuns {
		m.kept.Runs = append(m.kept.Runs, &conchv1.Run{Key: "key", By: strings.Repeat("x", maxBy)})
	}
	m.kept.Padding = make([]byte, MaxSize-m.size()-4)
	m.Reservation = someReservation()
	if got, err := Decode(storedForm(t, m)); err != nil || len(got.Runs()) != MaxRuns || got.Reservation == nil {
		t.Errorf("got %+v, %v", got, err)
	}
}
