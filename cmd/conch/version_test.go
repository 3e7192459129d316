package main

import (
	"runtime/debug"
	"testing"
)

func TestCommitOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ module, revision, modified, want string }{
		{"v0.6.0", "0123456789abcdef", "false", "0123456789ab"},
		{"(devel)", "0123456789abcdef", "true", "0123456789ab+dirty"},
		{"v0.0.0-20261228041200-0123456789ab", "", "", "0123456789ab"},
		{"v0.6.1-0.20261228041200-0123456789ab", "", "", "0123456789ab"},
		{"v0.6.0", "", "", "v0.6.0"},
		{"(devel)", "", "", "unknown"},
	} {
		info := debug.BuildInfo{
			Main:     debug.Module{Version: c.module},
			Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: c.revision}, {Key: "vcs.modified", Value: c.modified}},
		}
		if got := commitOf(&info); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
