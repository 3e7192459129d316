package acl

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/conchlock/conch/internal/testkit/system"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantPrivate wants a descriptor to admit only this user, the system and administrators.
func wantPrivate(t *testing.T, d *windows.SECURITY_DESCRIPTOR) {
	t.Helper()
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	must(t, err)
	list, _, err := d.DACL()
	must(t, err)
	var got []string
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		must(t, windows.GetAce(list, i, &entry))
		got = append(got, (*windows.SID)(unsafe.Pointer(&entry.SidStart)).String())
	}
	if want := []string{user.User.Sid.String(), "S-1-5-18", "S-1-5-32-544"}; !slices.Equal(got, want) {
		t.Errorf("the list admits %v, want %v", got, want)
	}
}

func TestPrivate(t *testing.T) {
	d, err := private()
	must(t, err)
	wantPrivate(t, d)
}

func TestFilesInherit(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "before"), nil, 0o666))
	must(t, Restrict(dir))
	must(t, os.WriteFile(filepath.Join(dir, "after"), nil, 0o666))
	system.SkipUnderWine(t, "it does not store access lists")
	for _, name := range []string{".", "before", "after"} {
		d, err := windows.GetNamedSecurityInfo(filepath.Join(dir, name), windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
		must(t, err)
		wantPrivate(t, d)
	}
}
