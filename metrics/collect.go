package metrics

import (
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/conchlock/conch/view"
)

// What is asked of the peer when somebody looks, instead of being counted.
var (
	ready      = prometheus.NewDesc("conch_ready", "1 if locks can be acquired at this peer now and, if it is a voter, it votes; else 0. /readyz and Peer.Ready say why not.", nil, nil)
	tolerance  = prometheus.NewDesc("conch_failure_tolerance", "How many more voters may fail before this peer, or every remaining voter, has no majority. Negative if this peer has none now.", nil, nil)
	voterState = prometheus.NewDesc("conch_voter_state", "1 for the state that the voter is in, as this peer sees it: up, down, or wiped if it has lost the directory to which its vote belongs.", []string{"peer", "state"}, nil)
	trouble    = prometheus.NewDesc("conch_cluster_trouble", "1 if the cluster has too few voters, a broken link, clocks that differ, or too many voters in one site, else 0. Only a peer with a majority can tell.", []string{"kind"}, nil)
	abstaining = prometheus.NewDesc("conch_abstaining_seconds", "How much longer this peer grants no votes, because it may have forgotten the votes that it granted before its restart; 0 if it grants votes.", nil, nil)
	held       = prometheus.NewDesc("conch_locks_held", "Locks that are held at this peer.", nil, nil)
	wanted     = prometheus.NewDesc("conch_locks_wanted", "Locks that callers at this peer are waiting for.", nil, nil)
	waiting    = prometheus.NewDesc("conch_waiting_callers", "Calls at this peer that are waiting for a lock.", nil, nil)
	oldestHold = prometheus.NewDesc("conch_lock_oldest_hold_seconds", "Age of the oldest hold at this peer, or 0 if there is none. Leaders, long leases and detached locks do not count.", []string{"lock"}, nil)
	peerUp     = prometheus.NewDesc("conch_peer_up", "1 if messages can be exchanged with the other peer in both directions, else 0.", []string{"peer", "voter"}, nil)
	ends       = prometheus.NewDesc("conch_certificate_end_timestamp_seconds", "When the certificate of the peer ends, in seconds since 1970. Only with TLS.", []string{"peer"}, nil)
	roundTrip  = prometheus.NewDesc("conch_peer_round_trip_seconds", "Round-trip time to the other peer, measured when the stream to it was last set up.", []string{"peer"}, nil)

	storeUsed  = prometheus.NewDesc("conch_store_used_bytes", "How much of this voter's store the notes and job records take.", nil, nil)
	storeLimit = prometheus.NewDesc("conch_store_limit_bytes", "How much this voter's store can take.", nil, nil)
	storeFault = prometheus.NewDesc("conch_store_trouble", "1 if this voter's store is blank, its disk is failing or low on room, or its state file was moved or deleted, else 0.", []string{"kind"}, nil)
)

// counted are the collectors of what Observe counts.
func (m *Metrics) counted() []prometheus.Collector {
	return []prometheus.Collector{m.wait, m.hold, m.handoff, m.gaveUp, m.lost, m.letGo, m.resumed, m.lease, m.sent, m.received, m.dropped, m.turns, m.build}
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(to chan<- *prometheus.Desc) {
	for _, c := range m.counted() {
		c.Describe(to)
	}
	for _, d := range []*prometheus.Desc{ready, tolerance, voterState, trouble, abstaining, held, wanted, waiting, oldestHold, peerUp, ends, roundTrip, storeUsed, storeLimit, storeFault,
		reserved, reservedLeft, jobsKnown, jobState, jobFailures, jobFailedAt, jobPausedAt, jobOverlong,
		jobOverdue, jobFailing, jobMissed, jobMissedAt, jobNext, jobSucceeded, jobTook} {
		to <- d
	}
}

// Collect implements prometheus.Collector. It asks the peer for its Status once. A voter also
// asks the other voters about jobs and reservations, at most every 10 s and for about 7 s at most.
// A longer list of jobs goes on in the background, for later scrapes. Unless machines join by
// invitation, every peer asks the others about failed disks, within the same limits.
func (m *Metrics) Collect(to chan<- prometheus.Metric) {
	for _, c := range m.counted() {
		c.Collect(to)
	}
	m.mu.Lock()
	peer := m.peer
	m.mu.Unlock()
	if peer == nil {
		return // not joined yet
	}
	s := peer.Status()
	gauge := func(d *prometheus.Desc, value float64, labels ...string) { to <- newGauge(d, value, labels...) }
	gauge(ready, number(s.Health.Ready))
	gauge(tolerance, float64(m.views.survives(peer, s.Health, m.limit)))
	for _, v := range s.Health.Voters {
		for _, state := range []view.MemberState{view.MemberUp, view.MemberDown, view.MemberWiped} {
			gauge(voterState, number(v.State == state), v.Name, string(state))
		}
	}
	for _, kind := range []view.Trouble{view.TooFewVoters, view.BrokenLink, view.ClocksDiffer, view.VotesInOneSite} {
		gauge(trouble, number(slices.Contains(s.Health.Troubles, kind)), string(kind))
	}
	gauge(abstaining, s.Abstains.Seconds())
	var holds, wants, calls int
	for i, l := range s.Locks {
		if l.Held && (i == 0 || s.Locks[i-1].Name != l.Name) { // each sharer has an entry
			holds++
		}
		if l.Waiters > 0 {
			wants++
		}
		calls += l.Waiters
	}
	gauge(held, float64(holds))
	gauge(wanted, float64(wants))
	gauge(waiting, float64(calls))
	for label, age := range m.oldestHolds(s.Locks) {
		gauge(oldestHold, age.Seconds(), label)
	}
	if s.Store.Limit > 0 || s.Store.Failing {
		gauge(storeFault, number(s.Store.Failing), "failing")
	}
	if s.Store.Limit > 0 {
		gauge(storeUsed, float64(s.Store.Used))
		gauge(storeLimit, float64(s.Store.Limit))
		gauge(storeFault, number(s.Store.Blank), "blank")
		gauge(storeFault, number(s.Store.DiskLow), "disk_low")
		gauge(storeFault, number(s.Store.WarningKind == view.ProblemStateMoved), "moved")
		gauge(storeFault, number(s.Store.WarningKind == view.ProblemStateDeleted), "deleted")
		gauge(reserved, float64(s.Reservations))
		for _, metric := range slices.Concat(m.views.reservations(peer, s.Reservations, m.limit), m.jobs.collect(peer, m.limit)) {
			to <- metric
		}
	}
	if !s.CertificateEnds.IsZero() {
		gauge(ends, float64(s.CertificateEnds.Unix()), s.Name)
	}
	for _, p := range s.Peers {
		if !p.CertificateEnds.IsZero() {
			gauge(ends, float64(p.CertificateEnds.Unix()), p.Name)
		}
		gauge(peerUp, number(p.Up), p.Name, strconv.FormatBool(p.Voter))
		if p.RoundTrip > 0 {
			gauge(roundTrip, p.RoundTrip.Seconds(), p.Name)
		}
	}
}

// oldestHolds returns the age of the oldest hold for each label, which is 0 without a hold. Leaders
// are meant to hold for ever, so they would hide a leak. Reservations are no holds of a peer.
func (m *Metrics) oldestHolds(locks []view.LockStatus) map[string]time.Duration {
	ages, now := make(map[string]time.Duration), time.Now()
	for _, l := range locks {
		if l.Held && !l.Leads {
			// Each hold takes m.mu anew, so that a scrape of many does not hold up the peer's events.
			label := m.lock(l.Name).label
			ages[label] = max(ages[label], now.Sub(l.Since))
		}
	}

	for _, label := range m.labelsInUse() {
		if _, isHeld := ages[label]; !isHeld {
			ages[label] = 0
		}
	}
	return ages
}

func number(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
