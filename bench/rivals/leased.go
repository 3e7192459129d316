package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/conchlock/conch"
)

const leaseLength = 5 * time.Minute

// conchLeased takes every lock with a long lease, as conch lock --lease does.
func conchLeased() system {
	return system{
		name:      "Conch with a long lease",
		promise:   "through a peer, in a cluster from `conch init`, which uses TLS. Each hold has a lease of 5 minutes, which a majority writes to disk, so the hold survives an outage of all peers",
		longLease: true,
		serve:     serveMembers,
		join:      joinConch(conch.WithLease(leaseLength)),
	}
}

// serveMembers starts a cluster with conch init and conch join. Each member advertises its proxy.
func serveMembers(dir string, n *network) (list servers, sockets []string, _ error) {
	program, err := buildConch(dir)
	if err != nil {
		return nil, nil, err
	}
	at, err := n.addresses(processes)
	if err != nil {
		return nil, nil, err
	}
	invitation := filepath.Join(dir, "invitation")
	command := []string{program, "init"}
	for i, advertised := range n.from(elsewhere, at) {
		name := conchName(i)
		socket := filepath.Join(dir, name+".sock")
		p, err := start(dir, append(command, "--name", name, "--socket", socket, "--dir", filepath.Join(dir, name), "--listen", at[i], "--advertise", advertised)...)
		if err != nil {
			return list, nil, err
		}
		list, sockets = append(list, p), append(sockets, socket)
		if err := list.await(func() error { return invite(program, socket, invitation) }); err != nil {
			return list, nil, err
		}
		command = []string{program, "join", "--invitation-file", invitation}
	}
	return list, sockets, list.await(func() error { return firstLease(sockets[0]) })
}

// invite writes an invitation for the next member.
func invite(program, socket, file string) error {
	text, err := exec.Command(program, "invite", "--reusable", "--addr", "unix:"+socket).Output()
	if err != nil {
		return fmt.Errorf("conch invite: %w", err)
	}
	return os.WriteFile(file, text, 0o600)
}

// firstLease takes the cluster's first long lease, which changes its configuration. It fails until all
// members vote.
func firstLease(socket string) error {
	c, err := dialConch(socket, 0)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	status, err := c.Status(ctx)
	if err != nil {
		return err
	}
	if status.Health.Survives < 1 {
		return fmt.Errorf("the cluster survives no failure: %v", status.Health.Warnings)
	}
	hold, err := c.Mutex("first").Lock(ctx, conch.WithLease(leaseLength))
	if err != nil {
		return err
	}
	return hold.Unlock()
}
