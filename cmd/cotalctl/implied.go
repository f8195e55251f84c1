package main

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/space"
	"github.com/cotalctl/cotalctl/matrix"
)

// localPolicy is the file that learn writes by default.
const localPolicy = "policy.yaml"

// implyContract chooses what probe and report are about if the user named nothing, and says so: the contract of the space directory,
// else the local policy, else the built-in contract.
func (f *contractFlags) implyContract(a *app, dir, name string) {
	if f.Contract != "" {
		return
	}
	ct, _, found, err := f.loadFor(a, dir, name, space.MayBeFree)
	spaces, errSpaces := space.SpacesIn(dir)
	if err != nil || errSpaces != nil {
		return // the command reports it
	}
	var what string
	switch {
	case len(spaces) > 0 && found != "":
		what = fmt.Sprintf("%s as applied in %s", ct.Name, show.Path(dir))
		if p, err := matrix.LoadFile(localPolicy); err == nil && !sameStatements(p, ct) {
			what += "; " + localPolicy + " differs: apply it, or name it"
		}
	case len(spaces) > 0:
		what = ct.Name
	case f.Topology == "" && !a.given["dir"] && isPolicyFile(localPolicy):
		f.Contract, what = localPolicy, localPolicy
	default:
		what = "the built-in contract " + ct.Name + ", because no file of yours was named"
	}
	printLines(a.stderr, "cotalctl: note: using "+what)
}

func sameStatements(a, b *contract.Contract) bool {
	return a.Name == b.Name && slices.Equal(a.Statements, b.Statements)
}
