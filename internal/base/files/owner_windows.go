package files

import (
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// KeepOwner gives a new file the access list of the old one, which must be in the same folder.
func KeepOwner(f *os.File, old fs.FileInfo) error {
	path := filepath.Join(filepath.Dir(f.Name()), old.Name())
	descriptor, err := windows.GetNamedSecurityInfo(long(path), windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	if err != nil {
		return err
	}
	list, _, _ := descriptor.DACL()
	control, _, err := descriptor.Control()
	if err != nil || list == nil { // the drive has no access lists
		return err
	}
	var inheritance windows.SECURITY_INFORMATION = windows.UNPROTECTED_DACL_SECURITY_INFORMATION
	if control&windows.SE_DACL_PROTECTED != 0 {
		inheritance = windows.PROTECTED_DACL_SECURITY_INFORMATION
	}
	return windows.SetNamedSecurityInfo(long(f.Name()), windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION|inheritance, nil, nil, list, nil)
}
