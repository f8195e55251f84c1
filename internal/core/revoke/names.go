package revoke

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
)

// recordsCalled finds the credentials of a contract's user: by its printed name, its principal, its actor, its lifecycle or its endpoint. It
// refuses a name that several principals share, and one that only the plane can revoke for good.
func (r *resolver) recordsCalled(name string) ([]keydir.Issued, error) {
	found := slice.Filter(r.records, func(i keydir.Issued) bool {
		return name != "" && slices.Contains(minted.NamesOf(r.space.Contract, i), name)
	})
	names := minted.HolderNames(found)
	gap, err := r.space.Dir.Gap(r.space.Name)
	if err != nil {
		return nil, err
	}
	ledgered := r.space.Info.Plane && slices.ContainsFunc(found, func(i keydir.Issued) bool {
		forgotten := gap.Open(r.space.Env.Now()) && gap.Covers(i.IssuedAt) // the plane may not even know its principal
		return minted.TagOf(i, "credential") == i.User && !forgotten
	})
	switch {
	case ledgered && !slices.ContainsFunc(found, func(i keydir.Issued) bool { return minted.TagOf(i, "endpoint") == "" }):
		arg := show.Arg(minted.TagOf(found[0], "endpoint"))
		return nil, exit.Usage(fmt.Errorf("endpoint %s gets its credentials from the plane", arg),
			"to remove it: cotalctl endpoint remove "+arg+"; to replace its credentials: cotalctl endpoint takeover "+arg)
	case len(names) > 1:
		return nil, exit.Usage(fmt.Errorf("%q matches several users: %s", name, strings.Join(names, ", ")), "name one of them")
	case ledgered:
		return nil, exit.Usage(fmt.Errorf("%s gets its credentials from the plane", names[0]), r.whoRevokes(names[0]))
	}
	return found, nil
}

// whoKnows returns the hint for a name that is not on record.
func (r *resolver) whoKnows(name string) string {
	if errors.Is(r.space.CompareRevisions(false), keydir.ErrSuperseded) {
		return "this copy of the directory is outdated: use the current one, or revoke the user's file"
	}
	if doubts := condition.Read(r.space.Facts(), condition.RevokeByRecord, condition.FailAfter); len(doubts) > 0 {
		return doubts[0].Err.Error() + `: revoke the user's file, or "*"; ` + r.whoRevokes(name)
	}
	return r.whoRevokes(name)
}

// whoRevokes returns a hint that names the command for a user that revoke cannot handle.
func (r *resolver) whoRevokes(name string) string {
	arg := show.Arg(name)
	system, _ := r.space.Dir.ListCreds("") // without the list, the hint is only less exact
	switch {
	case r.space.Dir.Guest() && (slices.Contains(system, name) || name == "cotalctl-rescue"):
		return "it is a system credential: " + condition.HowToReplaceSystem(r.space.Dir)
	case slices.Contains(system, name) || name == "cotalctl-rescue":
		return "it is a system credential: cotalctl rotate system replaces them all"
	case r.space.Info.Plane:
		return "to remove a principal for good: cotalctl principal retire " + arg + "; to replace its credentials: cotalctl principal takeover " + arg
	case r.space.Info.Callout:
		return "for a login of the callout: cotalctl login revoke " + arg + "; cotalctl users lists the names of credential files"
	}
	return "cotalctl mint prints the key of each user that it mints, and cotalctl users the names"
}
