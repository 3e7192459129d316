package leadend

import "testing"

// The texts are spelled out, because stored histories have them.
func TestIsFailure(t *testing.T) {
	for reason, want := range map[string]bool{
		"the command failed its health checks":       true,
		"the command ran for longer than --max-time": true,
		"the command could not be started":           true,
		"the leader's function failed":               true,
		"the command exited with code 10":            true,
		"the command was ended by signal 9":          true,
		"the command exited with code 0":             false,
		"it was told to stop":                        false,
		"":                                           false,
	} {
		if got := IsFailure(reason); got != want {
			t.Errorf("IsFailure(%q) = %v", reason, got)
		}
	}
}
