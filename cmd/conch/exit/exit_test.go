package exit

import (
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestHints(t *testing.T) {
	const help = "Try 'conch --help'.\n"
	for name, c := range map[string]struct {
		flag   string
		result error
		want   string
	}{
		"an error of Conch":            {"--wait", Usage("wrong"), "conch: wrong\n" + help},
		"the code of a user's command": {"--wait", With(Misused, nil), ""},
		"nearly a listed flag":         {"--wiat", nil, "conch: unknown flag: --wiat; did you mean --wait?\n" + help},
		"nearly a hidden flag":         {"--serf", nil, "conch: unknown flag: --serf\n" + help},
	} {
		cmd := &cobra.Command{Use: "conch", RunE: func(*cobra.Command, []string) error { return c.result }}
		cmd.Flags().Bool("wait", false, "")
		cmd.Flags().Bool("seed", false, "")
		cmd.Flag("seed").Hidden = true
		var got strings.Builder
		if code, _ := Run(t.Context(), cmd, []string{c.flag}, nil, io.Discard, &got); code != Misused || got.String() != c.want {
			t.Errorf("%s: exit code %d with %q, want %q", name, code, &got, c.want)
		}
	}
}
