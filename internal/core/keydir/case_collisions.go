package keydir

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
)

// CheckCaseCollisions refuses a case collision: a new space or account whose path differs only by case from another path. accounts are ids,
// see [AccountID]. The directory need not exist.
func CheckCaseCollisions(dir, space string, accounts ...string) error {
	return claimAccountPaths(new(files.Paths), dir, space, accounts...)
}

// claimAccountPaths adds the accounts' files to paths, and refuses one that differs only by case from a file on disk or in paths.
func claimAccountPaths(paths *files.Paths, dir, space string, accounts ...string) error {
	for _, id := range append([]string{""}, accounts...) { // every space has a first account, whose id is ""
		if caseCollision := paths.Claim(filepath.Join(dir, accountRel(space, id))); caseCollision != nil {
			return exit.Refused(fmt.Errorf("space %s: %s", space, caseCollision), files.TwinHint)
		}
	}
	return nil
}

// CheckRestoredCaseCollisions is like [CheckCaseCollisions] for the accounts of a backup. Case collisions within the backup are not new,
// so it refuses them only on a file system that ignores case.
func CheckRestoredCaseCollisions(d *Dir, space string, accounts []string) error {
	ignoresCase, err := d.exists(strings.ToUpper(operatorFile)) // only such a file system finds OPERATOR.JWT
	if err != nil {
		return err
	}
	if ignoresCase {
		return CheckCaseCollisions(d.path, space, accounts...)
	}
	for _, id := range accounts {
		if err := CheckCaseCollisions(d.path, space, id); err != nil {
			return err
		}
	}
	return nil
}
