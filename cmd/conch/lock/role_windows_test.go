package lock

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/conchlock/conch/cmd/conch/lock/background"
)

// role returns a command that the test binary carries out itself, as Windows has no sh:
//
//	exit CODE     ends with a code
//	print WORDS   prints its arguments, with $NAME replaced
//	stay          prints its process ID, and runs until it is killed
//	wait          prints its process ID, and ends with its input
//	start ROLE    starts another role in the background, and ends
//	both ROLE     starts another role in the background, and stays
func role(words ...string) []string { return append([]string{os.Args[0], "role"}, words...) }

// playRole returns only if the arguments name no role.
func playRole(args []string) {
	if len(args) < 2 || args[0] != "role" {
		return
	}
	name, rest := args[1], args[2:]
	if name == "start" || name == "both" {
		cmd := exec.Command(rest[0], rest[1:]...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = os.Stdin, os.Stdout, os.Stderr, background.InSession()
		if err := cmd.Start(); err != nil {
			panic(err)
		}
	}
	code := 0
	switch name {
	case "exit":
		code, _ = strconv.Atoi(rest[0])
	case "print":
		fmt.Println(os.ExpandEnv(strings.Join(rest, "|")))
	case "wait":
		fmt.Println(os.Getpid())
		_, _ = io.Copy(io.Discard, os.Stdin)
	case "stay", "both":
		fmt.Println(os.Getpid())
		<-time.After(time.Hour)
	}
	os.Exit(code)
}
