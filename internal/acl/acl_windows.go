package acl

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Restrict gives a file an access list that admits only this user, the system and administrators.
// This process must have created the file, because an owner can always change the list.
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

// MakeDir creates a state directory and its parents, unless it exists. From its first moment, a new
// directory belongs to this user and has the list of [Restrict], which its files inherit. An existing
// directory stays as it is.
func MakeDir(dir string) error {
	descriptor, err := private()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(dir)), 0o755); err != nil {
		return err
	}
	attributes := &windows.SecurityAttributes{SecurityDescriptor: descriptor}
	attributes.Length = uint32(unsafe.Sizeof(*attributes))
	name, err := windows.UTF16PtrFromString(dir)
	if err == nil {
		err = windows.CreateDirectory(name, attributes)
	}
	if info, statErr := os.Stat(dir); err == nil || statErr == nil && info.IsDir() {
		return nil
	}
	return &os.PathError{Op: "mkdir", Path: dir, Err: err}
}

// Check returns an error unless a file belongs to this user, the system or administrators, and admits
// nobody else.
func Check(path string) error {
	descriptor, err := windows.GetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.OWNER_SECURITY_INFORMATION|windows.DACL_SECURITY_INFORMATION)
	if err == nil {
		err = check(descriptor)
	}
	if err != nil {
		return fmt.Errorf("%s is not private: %w", path, err)
	}
	return nil
}

func check(descriptor *windows.SECURITY_DESCRIPTOR) error {
	user, badUser := windows.GetCurrentProcessToken().GetTokenUser()
	owner, _, badOwner := descriptor.Owner()
	list, _, badList := descriptor.DACL()
	if err := cmp.Or(badUser, badOwner); err != nil {
		return err
	}
	if badList != nil || list == nil || owner == nil {
		return errors.New("it has no access list") // as on a FAT drive
	}
	trusted := func(id *windows.SID) bool {
		// The last two stand for the owner of a file.
		known := []windows.WELL_KNOWN_SID_TYPE{windows.WinLocalSystemSid, windows.WinBuiltinAdministratorsSid, windows.WinCreatorOwnerSid, windows.WinCreatorOwnerRightsSid}
		return id.Equals(user.User.Sid) || slices.ContainsFunc(known, id.IsWellKnown)
	}
	if !trusted(owner) {
		return fmt.Errorf("it belongs to %s", nameOf(owner))
	}
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		if err := windows.GetAce(list, i, &entry); err != nil {
			return err
		}
		id := (*windows.SID)(unsafe.Pointer(&entry.SidStart))
		switch kind := entry.Header.AceType; {
		case kind == windows.ACCESS_DENIED_ACE_TYPE:
		case kind != windows.ACCESS_ALLOWED_ACE_TYPE:
			return fmt.Errorf("its access list has an entry of the unknown type %d", kind)
		case !trusted(id):
			return fmt.Errorf("it admits %s", nameOf(id))
		}
	}
	return nil
}

func nameOf(id *windows.SID) string {
	name, _, _, err := id.LookupAccount("")
	if err != nil {
		return id.String()
	}
	return name
}

// private returns a descriptor with this user as the owner, and the list of Restrict.
func private() (*windows.SECURITY_DESCRIPTOR, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	// Each entry allows (A) full access (FA), and is inherited by files (OI) and directories (CI).
	id := user.User.Sid.String()
	return windows.SecurityDescriptorFromString("O:" + id + "D:P(A;OICI;FA;;;" + id + ")(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)")
}
