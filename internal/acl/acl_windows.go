package acl

import (
	"fmt"

	"golang.org/x/sys/windows"
)

// Restrict gives a file an access list that admits only this user, the system and administrators.
// What a directory has, or gets later, inherits the list.
func Restrict(path string) error {
	descriptor, err := private()
	if err != nil {
		return err
	}
	list, _, err := descriptor.DACL()
	if err == nil {
		const replace = windows.DACL_SECURITY_INFORMATION | windows.PROTECTED_DACL_SECURITY_INFORMATION
		err = windows.SetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, replace, nil, nil, list, nil)
	}
	if err != nil {
		return fmt.Errorf("cannot keep other users out of %s: %w; choose a place of your own on an NTFS drive", path, err)
	}
	return nil
}

// private returns a descriptor with the list of Restrict.
func private() (*windows.SECURITY_DESCRIPTOR, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	// Each entry allows (A) full access (FA), and is inherited by files (OI) and directories (CI).
	return windows.SecurityDescriptorFromString("D:P(A;OICI;FA;;;" + user.User.Sid.String() + ")(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)")
}
