package view

import "time"

// Reservation describes a long lease or a detached lock. It keeps the lock taken whether or not a
// process of its owner runs.
type Reservation struct {
	Token   uint64    `json:"token"`
	Label   string    `json:"label,omitempty"`
	Since   time.Time `json:"since"`
	Renewed time.Time `json:"renewed"`
	// Until is when the voters free the lock, unless the reservation is renewed.
	Until time.Time `json:"until"`
	// Ended is set if the reservation can no longer be renewed, and says why.
	Ended string `json:"ended,omitempty"`
}

// IsReservation reports whether the holder is a reservation under which no step runs. Peer is then
// where the reservation began, and Deadline is its Until.
func (h *Holder) IsReservation() bool { return h.Reservation != nil && h.Reservation.Token == h.Token }
