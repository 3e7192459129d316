// Package settings turns flags, the configuration file and the environment into checked values:
// the settings of a peer, and which peer a command asks.
package settings
