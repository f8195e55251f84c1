package loader

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
)

// CheckRecorded refuses a policy with which the recorded logins file would no longer load. The service would then keep the old policy. It reads
// the file where callout provision found it, else in the policy's folder, and else takes the recorded text. Faults that the file has with the
// applied policy too do not count, such as a certificate that is on another machine.
func CheckRecorded(at target.State, next *contract.Contract, policyFile string) error {
	r, err := issuer.Recorded(at)
	if err != nil || r.Path == "" {
		return err
	}
	path, text, here := r.Current(filepath.Dir(policyFile))
	hint := "change the logins file with the policy"
	if !here {
		hint += ", and run cotalctl callout provision with it"
	}
	faults := func(policy *contract.Contract) problem.Problems {
		_, err := Parse(path, text, Options{Loaded: policy})
		all, _ := errors.AsType[problem.Problems](err)
		return all
	}
	found := faults(next)
	if len(found) == 0 {
		return checkRevoked(at, next, path, text)
	}
	if old, _ := at.Applied(); old != nil { // the plan reports a policy that cannot be read
		known := faults(old)
		found = slices.DeleteFunc(found, func(p *problem.Problem) bool {
			return slices.ContainsFunc(known, func(k *problem.Problem) bool { return k.Pos == p.Pos })
		})
	}
	if len(found) == 0 {
		return checkRevoked(at, next, path, text)
	}
	return exit.Refused(fmt.Errorf("the callout could not load this policy, and would keep the old one; nothing was changed: %s: %s", found[0].Pos, found[0].What), hint)
}

// checkRevoked refuses a policy under which a revoked person would log in with another name.
func checkRevoked(at target.State, next *contract.Contract, path string, text []byte) error {
	logins, _ := issuer.ReadLogins(path, text) // a broken file has no names
	if len(logins.Names) == 0 {
		return nil
	}
	old, _ := at.Applied() // the plan reports a policy that cannot be read
	if old == nil {
		return nil
	}
	before := formerNames(old)
	after := formerNames(next)
	renames := contract.RenamesOf(old, next)
	for _, name := range logins.Names {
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
		if renamed && !slices.ContainsFunc(logins.Names, relists) {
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
