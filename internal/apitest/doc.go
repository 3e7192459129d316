// Package apitest tests package conch through its public API, as a program uses it. It also
// checks that the Go code in the README and the manual builds and runs.
package apitest
