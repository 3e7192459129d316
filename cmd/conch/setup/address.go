package setup

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/netip"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/sys/ownaddr"
)

// machineAddr is an address of this machine.
type machineAddr struct {
	ip     netip.Addr
	device string
}

// machineAddrs returns the addresses at which other machines may reach this one.
func machineAddrs() (addrs []machineAddr, err error) {
	all, err := ownaddr.List()
	for _, a := range all {
		if !a.Temporary && !a.Addr().IsLoopback() {
			addrs = append(addrs, machineAddr{a.Addr(), a.Device})
		}
	}
	return addrs, err
}

// chooseHost returns the address of the first machine of a cluster. It asks if there are several.
func chooseHost(cmd *cobra.Command) (string, error) {
	addrs, err := machineAddrs()
	switch {
	case err != nil:
		return "", exit.Usage("cannot list the addresses of this machine (%w): give one with --advertise HOST", err)
	case len(addrs) == 0:
		exit.Warn(cmd, "this machine has no network address, so only peers on this machine can join")
		return "127.0.0.1", nil
	case len(addrs) == 1:
		return addrs[0].ip.String(), nil
	case show.IsTerminal(cmd.InOrStdin()) && show.IsTerminal(cmd.ErrOrStderr()):
		return askHost(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), addrs)
	}
	var list []string
	for _, a := range addrs {
		list = append(list, fmt.Sprintf("%s (%s)", a.ip, a.device))
	}
	return "", exit.Usage("this machine has several addresses: %s. Choose the one that the other machines reach, as in --advertise %s",
		strings.Join(list, ", "), addrs[0].ip)
}

// askHost lets the user choose an address, by its number in a list or by typing it.
func askHost(ctx context.Context, in io.Reader, out io.Writer, addrs []machineAddr) (string, error) {
	fmt.Fprintln(out, "This machine has several addresses:")
	for i, a := range addrs {
		fmt.Fprintf(out, "  %d) %s (%s)\n", i+1, a.ip, a.device)
	}
	lines := bufio.NewReader(in)
	for {
		fmt.Fprintf(out, "Which one do the other machines reach? [1-%d] ", len(addrs))
		answer, err := settings.UnlessInterrupted(ctx, func() (string, error) { return lines.ReadString('\n') })
		if err != nil {
			fmt.Fprintln(out)
			return "", exit.Usage("no address was chosen: give one with --advertise HOST")
		}
		answer = strings.TrimSpace(answer)
		for i, a := range addrs {
			if answer == strconv.Itoa(i+1) || answer == a.ip.String() {
				return a.ip.String(), nil
			}
		}
	}
}
