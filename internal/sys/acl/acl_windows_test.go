package acl

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
	must(t, check(d))
}

func TestCheck(t *testing.T) {
	for text, want := range map[string]string{
		"O:BAD:(A;;FA;;;SY)(A;OICIIO;FA;;;CO)": "",
		"O:SYD:(D;;FA;;;WD)(A;;FA;;;BA)":       "",
		"O:BGD:(A;;FA;;;SY)":                   "it belongs to",
		"O:SYD:(A;;FA;;;SY)(A;;FR;;;BU)":       "it admits",
		"O:SYD:(A;OICIIO;FA;;;AU)":             "it admits",
		"O:SY":                                 "it has no access list",
	} {
		d, err := windows.SecurityDescriptorFromString(text)
		must(t, err)
		if err := check(d); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}

func TestFilesInherit(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "parent", "new")
	must(t, MakeDir(dir+`\`))
	must(t, Check(dir))
	must(t, os.WriteFile(filepath.Join(dir, "file"), nil, 0o666))
	system.SkipUnderWine(t, "it does not store access lists")
	for _, name := range []string{".", "file"} {
		d, err := windows.GetNamedSecurityInfo(filepath.Join(dir, name), windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
		must(t, err)
		wantPrivate(t, d)
	}
}

func TestCreateInSharedDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "shared")
	name, attributes, err := privately(dir)
	must(t, err)
	attributes.SecurityDescriptor, err = windows.SecurityDescriptorFromString("D:(A;OICI;FA;;;WD)")
	must(t, err)
	must(t, windows.CreateDirectory(name, attributes))
	if must(t, MakeDir(dir)); Check(dir) == nil {
		t.Error("a directory for everybody passes for private")
	}
	f, err := CreateTemp(dir, "key", 0o600)
	must(t, err)
	defer f.Close()
	must(t, Check(f.Name()))
	if _, err := Create(f.Name(), 0o600); !errors.Is(err, os.ErrExist) {
		t.Errorf("creating the file again: %v", err)
	}
}
