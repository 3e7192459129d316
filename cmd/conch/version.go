package main

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
)

func versionCommand() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version of conch and of Go",
		Args:  exit.Args(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON {
				release, _, _ := strings.Cut(version(), ",")
				return json.NewEncoder(cmd.OutOrStdout()).Encode(map[string]string{"version": release, "go": runtime.Version()})
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "conch %s\n", version())
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON with the keys version and go")
	return cmd
}

// version names the versions of conch and of Go.
func version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return info.Main.Version + ", " + info.GoVersion
}
