// Package history reads the traces of a run, and puts the events of all peers into causal order.
// No peer needs it: a peer only writes its trace, with package trace.
package history
