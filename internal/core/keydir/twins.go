package keydir

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
)

// CheckTwins refuses a new space or account whose path differs only by case from another. accounts are ids, see [AccountID]. The directory
// need not exist.
func CheckTwins(dir, space string, accounts ...string) error {
	return claimAccounts(new(files.Paths), dir, space, accounts...)
}

func claimAccounts(paths *files.Paths, dir, space string, accounts ...string) error {
	for _, id := range append([]string{""}, accounts...) {
		if twins := paths.Claim(filepath.Join(dir, accountRel(space, id))); twins != nil {
			return exit.Refused(fmt.Errorf("space %s: %s", space, twins), files.TwinHint)
		}
	}
	return nil
}

// CheckRestoredTwins is [CheckTwins] for the accounts of a backup. Twins within the backup are not new, so they are refused only on a disk
// that cannot keep them apart.
func CheckRestoredTwins(d *Dir, space string, accounts []string) error {
	ignoresCase, err := d.exists(strings.ToUpper(operatorFile))
	if err != nil {
		return err
	}
	if ignoresCase {
		return CheckTwins(d.path, space, accounts...)
	}
	for _, id := range accounts {
		if err := CheckTwins(d.path, space, id); err != nil {
			return err
		}
	}
	return nil
}
