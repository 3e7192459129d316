// Package longtest tells tests how thorough to be. The variable CONCH_TESTS selects one of
// three levels:
//
//	go test ./...                              quick
//	CONCH_TESTS=all go test ./...              also the slow tests, as in .ci/run more
//	CONCH_TESTS=deep go test -timeout 0 ./...  also long runs and deliberate mistakes, as in .ci/deep
//
// At the deep level, CONCH_EFFORT=N plays N times as many seeds and rounds.
package longtest

import (
	"fmt"
	"os"
	"strconv"
	"testing"
)

// All is the entry of the environment that selects the level "all".
const All = "CONCH_TESTS=all"

// Pick returns the value for the current level. It panics if the level is unknown, so that a
// typing error cannot turn tests off.
func Pick[T any](quick, all, deep T) T {
	switch level := os.Getenv("CONCH_TESTS"); level {
	case "":
		return quick
	case "all":
		return all
	case "deep":
		return deep
	default:
		panic(fmt.Sprintf("CONCH_TESTS=%s: set it to all or deep, or leave it unset", level))
	}
}

// Rounds is [Pick] for a number of seeds or rounds, or a duration. It multiplies deep by [Effort].
func Rounds[T ~int | ~int64 | ~uint64](quick, all, deep T) T {
	return Pick(quick, all, deep*T(Effort()))
}

// Effort returns the value of CONCH_EFFORT, or 1 if that is not set. It panics unless the value is a
// positive whole number.
func Effort() int {
	text := os.Getenv("CONCH_EFFORT")
	if text == "" {
		return 1
	}
	effort, err := strconv.Atoi(text)
	if err != nil || effort < 1 {
		panic(fmt.Sprintf("CONCH_EFFORT=%s: set it to a positive whole number, or leave it unset", text))
	}
	return effort
}

// Wanted reports whether the slow tests are to run.
func Wanted() bool { return Pick(false, true, true) }

// Deep reports whether the level is "deep".
func Deep() bool { return Pick(false, false, true) }

// Skip skips a slow test at the quick level.
func Skip(t testing.TB) {
	t.Helper()
	if !Wanted() {
		t.Skip("to run it, set " + All)
	}
}

// SkipUnlessDeep skips a test at every level but "deep".
func SkipUnlessDeep(t testing.TB) {
	t.Helper()
	if !Deep() {
		t.Skip("to run it, set CONCH_TESTS=deep")
	}
}

// SkipUnderRace skips a test that cannot keep its deadlines with the race detector.
func SkipUnderRace(t testing.TB) {
	t.Helper()
	if Race {
		t.Skip("the race detector is too slow for its deadlines")
	}
}
