package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/conchlock/conch/view"
)

var (
	reserved     = prometheus.NewDesc("conch_locks_reserved", "Locks of the cluster for which this voter stores a reservation: a long lease or a detached lock.", nil, nil)
	reservedLeft = prometheus.NewDesc("conch_reservation_left_seconds", "Time until the reserved lock is free, unless its reservation is renewed. For the lock \"other\", the longest such time, or 0.", []string{"lock", "label"}, nil)
)

// reservationMetrics gives labels to the locks with the most waiters first. It reorders the view.
func reservationMetrics(v *view.View, limit int) (metrics []prometheus.Metric) {
	slices.SortStableFunc(v.Locks, func(a, b view.Lock) int { return len(b.Waiters) - len(a.Waiters) })
	var others float64
	for _, l := range v.Locks {
		if l.Holder == nil || l.Holder.Reservation == nil {
			continue
		}
		r := l.Holder.Reservation
		if left := max(0, r.Until.Sub(v.At).Seconds()); len(metrics) < limit && l.Name != Other {
			metrics = append(metrics, newGauge(reservedLeft, left, l.Name, r.StableLabel()))
		} else {
			others = max(others, left)
		}
	}
	return append(metrics, newGauge(reservedLeft, others, Other, ""))
}
