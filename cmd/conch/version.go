package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/text/release"
)

func versionCommand() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version of conch and of Go",
		Args:  exit.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON {
				return json.NewEncoder(cmd.OutOrStdout()).Encode(map[string]string{"version": "v" + release.Number, "go": runtime.Version(), "commit": commit()})
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "conch %s\n", version())
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON with the keys version, go and commit")
	return cmd
}

// version names the release, the version of Go and the commit.
func version() string {
	return fmt.Sprintf("v%s, %s, commit %s", release.Number, runtime.Version(), commit())
}

func commit() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return commitOf(info)
}

// commitOf returns the hash of a build's commit. A module that was downloaded by its tag has no
// hash, so the tag names the commit.
func commitOf(info *debug.BuildInfo) string {
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	switch hash := settings["vcs.revision"]; {
	case settings["vcs.modified"] == "true":
		return fmt.Sprintf("%.12s+dirty", hash)
	case hash != "":
		return fmt.Sprintf("%.12s", hash)
	case strings.HasPrefix(info.Main.Version, "v"):
		// A pseudo-version ends with a time and the hash.
		return regexp.MustCompile(`^.*\d{14}-`).ReplaceAllString(info.Main.Version, "")
	}
	return "unknown"
}
