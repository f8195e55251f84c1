package loader

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
)

// CheckNames refuses a policy under which a revoked person would log in with another name. That concerns only the names of a logins file
// whose identity is not known.
func CheckNames(old, next *contract.Contract, path string, text []byte) error {
	logins, _ := issuer.ReadLogins(path, text) // a broken file has no names
	before := FormerNames(old)
	after := FormerNames(next)
	renames := contract.RenamesOf(old, next)
	for _, name := range logins.Revoked.Unbound() {
		listed, _, _ := strings.Cut(name, ".")
		was := old.Profiles[before.Of(listed)]
		is := next.Profiles[renames.Of(before.Of(listed))]
		if was == nil || is == nil || strings.Count(name, ".") != len(was.Tags) {
			continue
		}
		renamed := after.Of(listed) != is.Name || len(is.Tags) != len(was.Tags)
		relists := func(other string) bool {
			parts := strings.Split(other, ".")
			hasNewForm := after.Of(parts[0]) == is.Name && len(parts[1:]) == len(is.Tags)
			return hasNewForm && keepsValues(was.Tags, strings.Split(name, ".")[1:], is.Tags, parts[1:])
		}
		if renamed && !slices.ContainsFunc(logins.Revoked.Names, relists) {
			form := strings.Join(append([]string{is.Name}, slice.Map(is.Tags, strings.ToUpper)...), ".")
			return exit.Refused(fmt.Errorf("the revoked %s would log in again under another name; nothing was changed", name),
				"write it as "+form+" under revoked in "+logins.File)
		}
	}
	return nil
}

// keepsValues reports whether the new name of a login has the old name's value for each tag that the two have in common.
func keepsValues(oldTags, oldValues, newTags, newValues []string) bool {
	common := 0
	for i, tag := range newTags {
		at := slices.Index(oldTags, tag)
		if at < 0 {
			continue
		}
		if oldValues[at] != newValues[i] {
			return false
		}
		common++
	}
	return common > 0
}
