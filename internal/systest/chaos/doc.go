// Package chaos puts real peers under fire: processes that are killed, stopped, cut off from each
// other and given full disks, and whose holds are ended by order, while each of them enters
// critical sections all the time and writes to a resource that checks fencing tokens. Some locks
// are shared, by readers or by as many as there are places, and a run fails unless some of these
// were admitted together. Programs outside the peers keep further locks for long, and take them
// from peer to peer. Afterwards it judges the run four times over: by what the resource saw, by the
// traces, by how long it took until somebody was inside again, and by whether what the clients saw
// is linearizable. All peers also come for a job in each period, which must never run twice, or not
// at all, in silence.
//
//	CONCH_TESTS=all go test ./internal/systest/chaos -run Chaos -v              three minutes, with a report
//	CONCH_TESTS=deep go test ./internal/systest/chaos -run Chaos -v -timeout 0  half an hour
//	CONCH_TESTS=all go test ./internal/systest/chaos -run Chaos/gossip -seed 7  one of list, gossip, tls and invited
//	CONCH_TESTS=deep go test ./internal/systest/chaos -run Chaos/jobs -v        jobs under full disks and long partitions
//	CONCH_TESTS=deep go test ./internal/systest/chaos -run Chaos/voters -v -timeout 0  while the voters and the TTL change
//
// The run "invited" makes its cluster as conch init and conch join do, and leaves the voters to it.
//
// In the runs "list" and "invited", three programs in Node.js take turns at a lock, too. Its holder or the
// holder's conch pipe is frozen or killed, or its event loop blocks. At most one of them may believe in its hold.
//
// The run "crontab" starts the manual's conch lock line on three machines, for many jobs and every minute,
// with outages of up to 40 s. No period may be missed, and no run may be killed or repeated unless its
// machine has crashed. The deep level has 504 periods. $CONCH_BINARY selects another build of conch.
//
// The seed decides the number of peers and the order and details of the faults.
// The moments at which messages meet are the machine's, so a seed repeats a
// schedule, not a run.
//
// Every peer lives in a network namespace of its own, and a router in another
// one; a link is cut in one direction by a rule in the router. That needs root
// and the command ip (iproute2) on Linux. Without them peers share the loopback
// and only kills and stops are tried, and the test says so; at the deep level it fails.
// On other systems the package has only its histories to test.
package chaos
