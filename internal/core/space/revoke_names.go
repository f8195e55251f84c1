package space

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
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

func tagOf(i keydir.Issued, name string) string {
	for _, tag := range i.Tags {
		if value, ok := strings.CutPrefix(tag, name+":"); ok {
			return value
		}
	}
	return ""
}

// holderName returns the shortest name that tells a credential's user from all others.
func holderName(i keydir.Issued) string { return cmp.Or(i.Name, tagOf(i, "principal"), i.Profile) }

func holderNames(all []keydir.Issued) []string { return sorted.Set(slice.Map(all, holderName)) }

// printedName returns the name under which cotalctl users lists a credential of a contract, such as "agent local.alice.UID".
func printedName(c *contract.Contract, i keydir.Issued) string {
	var values []string
	for _, param := range cmp.Or(c.Profiles[i.Profile], &contract.Profile{}).Params {
		if value := tagOf(i, param.Name); subject.IsToken(value) && param.Default != contract.DefaultUserKey {
			values = append(values, value)
		}
	}
	return strings.TrimSpace(i.Profile + " " + strings.Join(values, "."))
}

// recordsCalled finds the credentials of a contract's user: by its printed name, its principal, its actor, its lifecycle or its endpoint. It
// refuses a name that several principals share, and one that only the plane can revoke for good.
func (r *resolver) recordsCalled(name string) ([]keydir.Issued, error) {
	found := slice.Filter(r.records, func(i keydir.Issued) bool {
		printed := printedName(r.contract, i)
		_, values, _ := strings.Cut(printed, " ")
		names := []string{printed, values, tagOf(i, "principal"), tagOf(i, "actor"), tagOf(i, "uid"), tagOf(i, "endpoint")}
		return name != "" && slices.Contains(names, name)
	})
	names := holderNames(found)
	gap, err := r.dir.Gap(r.name)
	if err != nil {
		return nil, err
	}
	ledgered := r.info.Plane && slices.ContainsFunc(found, func(i keydir.Issued) bool {
		forgotten := gap.Open(r.env.Now()) && gap.Covers(i.IssuedAt) // the plane may not even know its principal
		return tagOf(i, "credential") == i.User && !forgotten
	})
	switch {
	case ledgered && !slices.ContainsFunc(found, func(i keydir.Issued) bool { return tagOf(i, "endpoint") == "" }):
		arg := show.Arg(tagOf(found[0], "endpoint"))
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
	if g, err := r.dir.Gap(r.name); err == nil && g.Open(r.env.Now()) {
		return describeGap(g) + `: revoke the user's file, or "*"; ` + r.whoRevokes(name)
	} else if errors.Is(r.checkCurrent(), keydir.ErrStale) {
		return "this copy of the directory is outdated: use the current one, or revoke the user's file"
	}
	return r.whoRevokes(name)
}

// whoRevokes returns a hint that names the command for a user that revoke cannot handle.
func (r *resolver) whoRevokes(name string) string {
	arg := show.Arg(name)
	system, _ := r.dir.ListCreds("") // without the list, the hint is only less exact
	switch {
	case r.dir.Guest() && (slices.Contains(system, name) || name == "cotalctl-rescue"):
		return "it is a system credential: " + replaceSystem(r.dir)
	case slices.Contains(system, name) || name == "cotalctl-rescue":
		return "it is a system credential: cotalctl rotate system replaces them all"
	case r.info.Plane:
		return "to remove a principal for good: cotalctl principal retire " + arg + "; to replace its credentials: cotalctl principal takeover " + arg
	case r.info.Callout:
		return "for a login of the callout: cotalctl login revoke " + arg + "; cotalctl users lists the names of credential files"
	}
	return "cotalctl mint prints the key of each user that it mints, and cotalctl users the names"
}
