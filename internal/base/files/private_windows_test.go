package files_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/windows"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// share lets everyone read a file, or a folder and what is made in it.
func share(path string) {
	user := must.Get(windows.GetCurrentProcessToken().GetTokenUser()).User.Sid
	list, _, err := must.Get(windows.SecurityDescriptorFromString("D:(A;OICI;FA;;;" + user.String() + ")(A;OICI;FR;;;WD)")).DACL()
	must.OK(err)
	const parts = windows.DACL_SECURITY_INFORMATION | windows.PROTECTED_DACL_SECURITY_INFORMATION
	must.OK(windows.SetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, parts, nil, nil, list, nil))
}

// accessList returns the entries of a file's list, in SDDL.
func accessList(path string) string {
	text := must.Get(windows.GetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)).String()
	return text[strings.Index(text, "("):]
}

func checkPrivate(path string) error { return files.CheckPrivate(path, must.Get(os.Stat(path))) }

func wantOpen(t *testing.T, path string) {
	t.Helper()
	if err := checkPrivate(path); err == nil || !strings.Contains(err.Error(), " is open to ") {
		t.Errorf("with the list %s: got %v, want a refusal", accessList(path), err)
	}
}

func TestPrivateInASharedFolder(t *testing.T) {
	dir := t.TempDir()
	share(dir)
	ordinary := filepath.Join(dir, "ordinary")
	must.OK(os.WriteFile(ordinary, nil, 0o600))
	wantOpen(t, ordinary)

	for name, create := range map[string]func(path string) error{
		"Replace":  func(path string) error { return files.Replace(path, []byte("seed")) },
		"Create":   func(path string) error { return files.Create(path, []byte("seed")) },
		"Write":    func(path string) error { return files.Write(path, files.FileMode, strings.NewReader("seed")) },
		"MkdirAll": files.MkdirAll,
		"parent":   func(path string) error { return files.MkdirAll(filepath.Join(path, "below")) },
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(dir, name)
			must.OK(create(path))
			if err := checkPrivate(path); err != nil {
				t.Errorf("with the list %s: %v", accessList(path), err)
			}
			share(path)
			wantOpen(t, path)
		})
	}
}

func TestCreatePrivateRefusesATakenName(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	must.OK(must.Get(files.CreatePrivate(path)).Close())
	if _, err := files.CreatePrivate(path); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v, want fs.ErrExist", err)
	}
}

func underWine() bool {
	return windows.NewLazySystemDLL("ntdll.dll").NewProc("wine_get_version").Find() == nil
}

func TestKeepOwner(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "folder")
	must.OK(files.MkdirAll(dir))
	if !underWine() { // Wine keeps a list as a Unix mode, and so forgets that a file inherits nothing
		share(dir)
	}
	for name, prepare := range map[string]func(string){"private": func(string) {}, "shared": share} {
		path := filepath.Join(dir, name)
		must.OK(files.Replace(path, []byte("old")))
		prepare(path)
		want := accessList(path)
		must.OK(files.Rewrite(path, []byte("new")))
		if diff := cmp.Diff(want, accessList(path)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	wantOpen(t, filepath.Join(dir, "shared"))
}

// A key's path in a shared state can be longer than MAX_PATH.
func TestLongPath(t *testing.T) {
	dir := filepath.Join(t.TempDir(), strings.Repeat("a", 150), strings.Repeat("b", 150))
	path := filepath.Join(dir, "key")
	if err := errors.Join(files.MkdirAll(dir), files.Replace(path, nil), files.Rewrite(path, nil), files.CheckPrivateFile(path)); err != nil {
		t.Error(err)
	}
}
