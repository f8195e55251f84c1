package revoke

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
)

// contractRecordsOf finds the credentials of a contract's user by one of the names of [minted.NamesOf]. It refuses a name that several
// principals share, and a user whom only the plane can revoke permanently. It warns if the name is that of a profile with several users.
func (r *resolver) contractRecordsOf(name string) ([]keydir.Issued, error) {
	found := slice.Filter(r.records, func(i keydir.Issued) bool {
		return name != "" && slices.Contains(minted.NamesOf(r.space.Contract, i), name)
	})
	names := minted.HolderNames(found)
	unrecorded, _ := r.space.Dir.Gap(r.space.Name) // conclude reports the error, after the revocation
	fromPlane := r.space.Info.Plane && slices.ContainsFunc(found, func(i keydir.Issued) bool {
		forgotten := unrecorded.Open(r.space.Env.Now()) && unrecorded.Covers(i.IssuedAt) // the plane may not know this principal
		hasPlaneTag := minted.TagOf(i, "credential") == i.User
		return hasPlaneTag && !forgotten
	})
	lacksEndpoint := func(i keydir.Issued) bool { return minted.TagOf(i, "endpoint") == "" }
	allOfEndpoint := !slices.ContainsFunc(found, lacksEndpoint)
	printedName := func(i keydir.Issued) string { return minted.PrintedName(r.space.Contract, i) }
	switch {
	case fromPlane && allOfEndpoint:
		arg := show.Arg(minted.TagOf(found[0], "endpoint"))
		return nil, exit.Usage(fmt.Errorf("endpoint %s gets its credentials from the plane", arg),
			"to remove it: cotalctl endpoint remove "+arg+"; to replace its credentials: cotalctl endpoint takeover "+arg)
	case len(names) > 1:
		distinct := func(i keydir.Issued) string { return cmp.Or(minted.TagOf(i, "principal"), printedName(i)) }
		return nil, exit.Usage(fmt.Errorf("%q matches several users: %s", name, strings.Join(sorted.Set(slice.Map(found, distinct)), ", ")),
			"name one of them")
	case fromPlane:
		return nil, exit.Usage(fmt.Errorf("%s gets its credentials from the plane", names[0]), r.otherCommandHint(names[0]))
	}
	if users := sorted.Set(slice.Map(found, printedName)); len(users) > 1 && name == found[0].Profile {
		r.space.Servers.Say(fmt.Sprintf("warning: %s is a profile, so this revokes all of its users: %s", name, apply.Names(users)))
	}
	return found, nil
}

// unknownNameHint returns the hint for a name that is not on record.
func (r *resolver) unknownNameHint(name string) string {
	if errors.Is(r.space.CompareRevisions(thisSpaceOnly), keydir.ErrSuperseded) {
		return "this copy of the directory is outdated: use the current one, or revoke the user's file"
	}
	if problems := condition.Read(r.space.Facts(), condition.RevokeByRecord, condition.FailAfter); len(problems) > 0 {
		return problems[0].Err.Error() + `: revoke the user's file, or "*"; ` + r.otherCommandHint(name)
	}
	return r.otherCommandHint(name)
}

// otherCommandHint returns a hint that names the right command for a user whom cotalctl revoke cannot handle.
func (r *resolver) otherCommandHint(name string) string {
	arg := show.Arg(name)
	systemCreds, _ := r.space.Dir.ListCreds("") // "" lists the system credentials; without the list, the hint is only less exact
	isSystem := slices.Contains(systemCreds, name) || name == "cotalctl-rescue"
	switch {
	case isSystem && r.space.Dir.Guest(): // the directory is under an external operator
		return "it is a system credential: " + condition.HowToReplaceSystem(r.space.Dir)
	case isSystem:
		return "it is a system credential: cotalctl rotate system replaces them all"
	case r.space.Info.Plane:
		return "to remove a principal for good: cotalctl principal retire " + arg + "; to replace its credentials: cotalctl principal takeover " + arg
	case r.space.Info.Callout:
		return "for a login of the callout: cotalctl login revoke " + arg + "; cotalctl users lists the names of credential files"
	}
	return "cotalctl mint prints the key of each user that it mints, and cotalctl users the names"
}
