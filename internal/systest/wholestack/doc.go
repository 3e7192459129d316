// Package wholestack tests real peers and clients together, under random faults and in virtual
// time. It has only tests.
//
// The simulator drives relay alone, so it cannot see a mistake in the code around it. This test
// uses the public API as programs and operators do, and judges everything that they can observe:
//
//	holds      no two conflict, Unlock tells the truth, and a forced end takes effect
//	tokens     they grow
//	notes      no read returns an overwritten note, with or without the lock
//	jobs       a finished job does not run again, and an unfinished one is not skipped, even
//	           if the clocks of the machines that start it differ
//	attempts   no key gets more than its limit, and nothing runs during a pause, apart from reruns
//	lists      a job list or a backup is either complete or says that it is not
//	readiness  a peer that is ready grants locks, and survives as many failures as it claims
//	progress   a new client gets a free lock if any peer can grant it; once all faults are repaired,
//	           every peer is ready and every program gets its lock
//
// Peers crash, lose their disks, are overloaded, and are cut off in one direction or both. The
// connections of clients break, stall and fall silent. Many faults are aimed at a peer that has just
// had a certain event, such as an entry or the arrival of a token.
//
// TestCrowdedStack adds 2,000 waiters for one lock at each of two clients. Their other callers must get
// in, and they must not lose a hold unless a fault explains the loss.
//
// TestInvitedStack does the same as TestWholeStack in clusters that machines join by invitation. There machines also
// join and rejoin, and votes move automatically. Those changes must come to rest, at the wanted
// number of voters once all faults are repaired. In one episode of each run, a voter gets a new address
// and crashes while it moves, or a copy of it starts at a new address, as does a snapshot from the time
// when the founder was alone. Nobody vouches for any of them.
//
// TestReservedStack has shorter runs, with long leases and detached locks among plain holders and
// readers. Its clocks drift, its voters change and lose their records, and writes stay unconfirmed.
// Nobody may enter while an owner relies on its reservation, a long lease must survive the outages that
// conch.WithLease names, and every reservation must end.
//
// TestFrailStack mixes read-only, full and hung disks with dead peers and broken links, and acts on each
// yes: it stops as many voters as the cluster is said to survive, stops a peer that says it can stop, and
// lets the voters change. Plain locks and jobs that worked before must then work on some machine, and on
// each one with a good disk and good links. After a refusal, the advice must lead to a healthy cluster.
//
// TestSlowStack plays the runs of TestWholeStack and TestInvitedStack with slow uplinks, and with more
// notes than those carry in a TTL. As a further fault, one uplink becomes far too slow.
//
// TestMissedRunsAreMadeUp starts a job with a long lease four times in each period, while all machines
// crash, outages outlast the lease and runs fail. A start that meets no fault must leave its period done, and
// a stored success is never repeated. TestSingleStartsLoseRuns has the same faults and one start.
//
// TestRetriesOutlastAnOutage starts a job with --attempts and --retry-after while its database is away, beside
// crashes, outages, pauses and clients that ignore the flag. No key gets more runs than its limit, and none runs
// after a stored success. Without another disturbance, an outage that is shorter than all pauses costs no period.
//
// The seed decides the cluster, the programs and the faults. It does not decide the order in which
// goroutines run, so repeating a failure may take several runs of its seed:
//
//	CONCH_TESTS=deep go test ./internal/systest/wholestack -run 'TestWholeStack/seed=17$' -count 20
//
// A failed run prints everything that its programs and its operator did. Add its seed to those that
// the test always plays. This plays the seeds from 1000 to 1999:
//
//	CONCH_TESTS=deep go test ./internal/systest/wholestack -run 'TestWholeStack/seed=1...$' -timeout 0
//
// Each test counts the events in the peers' traces, its faults and its verdicts. Above the quick
// level, it fails if its seeds have never reached one of the mechanisms in coverage_test.go.
package wholestack
