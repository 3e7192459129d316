package setup

import (
	"errors"
	"syscall"
)

// asUser calls f while the whole process, which must be root's, has the rights of another user.
func asUser(uid, gid int, f func() error) error {
	groups, err := syscall.Getgroups()
	if err != nil {
		return err
	}
	own := syscall.Getegid()
	if err = errors.Join(syscall.Setgroups([]int{gid}), syscall.Setegid(gid), syscall.Seteuid(uid)); err == nil {
		err = f()
	}
	if back := errors.Join(syscall.Seteuid(0), syscall.Setegid(own), syscall.Setgroups(groups)); back != nil {
		return errors.Join(err, back)
	}
	return err
}
