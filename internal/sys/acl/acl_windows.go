package acl

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Restrict gives a socket an access list that admits only this user, the system and administrators.
// This process must have created the socket, because an owner can always change the list.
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

// Create creates and opens a file that does not exist yet. If perm admits no others, the file has the
// list of [Restrict] from its first moment: a later change would not affect those who have opened it.
func Create(path string, perm os.FileMode) (*os.File, error) {
	if perm&0o007 != 0 {
		return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, perm)
	}
	name, attributes, err := privately(path)
	if err == nil {
		const access, share = windows.GENERIC_READ | windows.GENERIC_WRITE, windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE
		const flags = windows.FILE_ATTRIBUTE_NORMAL | windows.FILE_FLAG_OPEN_REPARSE_POINT // A link counts as a file that exists.
		var handle windows.Handle
		if handle, err = windows.CreateFile(name, access, share, attributes, windows.CREATE_NEW, flags, 0); err == nil {
			return os.NewFile(uintptr(handle), path), nil
		}
	}
	return nil, &os.PathError{Op: "open", Path: path, Err: err}
}

// CreateTemp is like [Create], for a random name in a directory.
func CreateTemp(dir, prefix string, perm os.FileMode) (*os.File, error) {
	return Create(filepath.Join(dir, prefix+strconv.FormatUint(rand.Uint64(), 36)), perm)
}

// privately returns the arguments with which the system creates a private file or directory.
func privately(path string) (*uint16, *windows.SecurityAttributes, error) {
	name, badName := windows.UTF16PtrFromString(path)
	descriptor, err := private()
	attributes := &windows.SecurityAttributes{SecurityDescriptor: descriptor}
	attributes.Length = uint32(unsafe.Sizeof(*attributes))
	return name, attributes, cmp.Or(badName, err)
}

// MakeDir creates a state directory and its parents, unless it exists. From its first moment, a new
// directory belongs to this user and has the list of [Restrict], which its files inherit. An existing
// directory stays as it is.
func MakeDir(dir string) error {
	if err := os.MkdirAll(filepath.Dir(filepath.Clean(dir)), 0o755); err != nil {
		return err
	}
	name, attributes, err := privately(dir)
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
	f, err := os.Open(path) // It follows a junction, which has a list of its own.
	if err != nil {
		return err
	}
	defer f.Close()
	descriptor, err := windows.GetSecurityInfo(windows.Handle(f.Fd()), windows.SE_FILE_OBJECT, windows.OWNER_SECURITY_INFORMATION|windows.DACL_SECURITY_INFORMATION)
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
