package files

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

var thisUser = sync.OnceValues(func() (*windows.SID, error) {
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	return user.User.Sid, nil
})

// private returns an access list for this user and the system, which inherits nothing. handOn has the flags of its entries, in SDDL.
func private(handOn string) (*windows.SecurityAttributes, error) {
	user, err := thisUser()
	if err != nil {
		return nil, err
	}
	descriptor, err := windows.SecurityDescriptorFromString(fmt.Sprintf("D:P(A;%[1]s;FA;;;%[2]s)(A;%[1]s;FA;;;SY)", handOn, user))
	return &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: descriptor}, err
}

// create makes a new file. Windows ignores modes, so a private file gets an access list, before anybody can open it.
func create(path string, mode fs.FileMode) (*os.File, error) {
	if mode&0o077 != 0 {
		return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	}
	access, err := private("")
	if err != nil {
		return nil, err
	}
	name, err := windows.UTF16PtrFromString(long(path))
	if err != nil {
		return nil, err
	}
	const shared = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE
	const flags = windows.FILE_ATTRIBUTE_NORMAL | windows.FILE_FLAG_OPEN_REPARSE_POINT // a link counts as taken
	handle, err := windows.CreateFile(name, windows.GENERIC_READ|windows.GENERIC_WRITE, shared, access, windows.CREATE_NEW, flags, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(handle), path), nil
}

// MkdirAll makes a folder and its missing parents, for this user alone. What is made in them inherits that.
func MkdirAll(path string) error {
	path = filepath.Clean(path)
	if isFolder(path) {
		return nil
	}
	if parent := filepath.Dir(path); parent != path {
		if err := MkdirAll(parent); err != nil {
			return err
		}
	}
	access, err := private("OICI")
	if err != nil {
		return err
	}
	name, err := windows.UTF16PtrFromString(long(path))
	if err != nil {
		return err
	}
	if err := windows.CreateDirectory(name, access); err != nil && !isFolder(path) {
		return &fs.PathError{Op: "mkdir", Path: path, Err: err}
	}
	return nil
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// CheckPrivate refuses a file or directory that anybody owns or may access besides this user, the system and the administrators.
func CheckPrivate(path string, info fs.FileInfo) error {
	user, err := thisUser()
	if err != nil {
		return err
	}
	descriptor, err := windows.GetNamedSecurityInfo(long(path), windows.SE_FILE_OBJECT, windows.OWNER_SECURITY_INFORMATION|windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return fmt.Errorf("the access list of %s cannot be read: %w", path, err)
	}
	list, _, _ := descriptor.DACL()
	owner, _, _ := descriptor.Owner()
	if list == nil || owner == nil {
		return exit.WithHint(fmt.Errorf("%s has no access list: other users could read the keys", path), "keep them on an NTFS drive")
	}
	if !trusted(owner, user) {
		return exit.WithHint(fmt.Errorf("%s belongs to %s, but this command runs as %s", path, accountName(owner), accountName(user)),
			"run as the owner, or choose another --dir")
	}
	others, err := othersIn(list, user)
	if err != nil || len(others) == 0 {
		return err
	}
	rights := "F"
	if info.IsDir() {
		rights = "(OI)(CI)F"
	}
	var mend strings.Builder
	fmt.Fprintf(&mend, `icacls "%s" /inheritance:r /grant:r "*%s:%s" /remove:g`, path, user, rights)
	for _, other := range others {
		fmt.Fprintf(&mend, ` "*%s"`, other)
	}
	return exit.WithHint(fmt.Errorf("%s is open to %s: other users could read the keys", path, accountName(others[0])), mend.String())
}

// othersIn returns those who are not trusted, and to whom a list grants more than a look at attributes.
func othersIn(list *windows.ACL, user *windows.SID) (others []*windows.SID, err error) {
	const (
		harmless  = windows.SYNCHRONIZE | windows.READ_CONTROL | windows.FILE_READ_ATTRIBUTES | windows.FILE_TRAVERSE
		allowedIf = 9 // ACCESS_ALLOWED_CALLBACK_ACE_TYPE, which has the same layout
	)
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		if err := windows.GetAce(list, i, &entry); err != nil {
			return nil, err
		}
		allows := entry.Header.AceType == windows.ACCESS_ALLOWED_ACE_TYPE || entry.Header.AceType == allowedIf
		who := (*windows.SID)(unsafe.Pointer(&entry.SidStart))
		if allows && entry.Mask&^harmless != 0 && !trusted(who, user) {
			others = append(others, who)
		}
	}
	return others, nil
}

// trusted reports whether who is the user, stands for the owner, or can take any file anyway.
func trusted(who, user *windows.SID) bool {
	owner := who.IsWellKnown(windows.WinCreatorOwnerSid) || who.IsWellKnown(windows.WinCreatorOwnerRightsSid)
	almighty := who.IsWellKnown(windows.WinLocalSystemSid) || who.IsWellKnown(windows.WinBuiltinAdministratorsSid)
	return who.Equals(user) || owner || almighty
}

func accountName(who *windows.SID) string {
	if name, _, _, err := who.LookupAccount(""); err == nil {
		return name
	}
	return who.String()
}
