// Package handles checks capability handles offline: what one compiles to, and whether each handle of a chain lies within its parent.
package handles

import (
	"fmt"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/wire"
)

// Placed returns the file position of a JSON path in a handle.
func Placed(file string, h *wire.Handle, path string) problem.Pos {
	line, col := h.Place(path)
	return problem.Pos{File: file, Line: line, Col: col}
}

// Compile compiles the profile for a handle's parameters.
func Compile(ct *contract.Contract, topology *contract.Topology, profile *contract.Profile,
	in compile.Input) (*compile.PermissionSet, *compile.Scope, error) {
	account, err := record.AccountOf(ct, topology, profile, "")
	if err != nil {
		return nil, nil, err
	}
	scope, err := credential.NewScope(ct, topology, profile, in)
	if err != nil {
		return nil, nil, err
	}
	sets, err := credential.Granted(ct, topology, scope, profile, []string{account})
	if err != nil {
		return nil, nil, err
	}
	return sets[0], scope, nil
}

// Faults converts the parse errors of a handle to problems with file positions.
func Faults(file string, err error) error {
	list, ok := err.(wire.Faults)
	if !ok {
		return err
	}
	var out problem.Problems
	for _, f := range list {
		out = append(out, &problem.Problem{Pos: problem.Pos{File: file, Line: f.Line, Col: f.Col}, What: "contract-invalid: " + f.Message(),
			Hint: f.Hint})
	}
	return out.Err()
}

// Input combines the handle's parameters with those of --set, which must not name another holder.
func Input(file string, sets []string, h *wire.Handle, profile *contract.Profile, conferral *wire.Conferral) (compile.Input, error) {
	in := compile.Input{Values: conferral.Params, Pos: map[string]problem.Pos{}}
	for param, path := range conferral.Paths {
		if pos := Placed(file, h, path); pos.Line > 0 {
			in.Pos[param] = pos
		}
	}
	set, err := compile.ParseSet(profile, sets)
	if err != nil {
		return in, exit.Usage(err, "")
	}
	for _, name := range sorted.Keys(set) {
		given, signed := in.Values[name]
		switch {
		case !signed:
			in.Values[name] = set[name]
		case name == "capabilities" || name == "reads":
			return in, exit.Usage(fmt.Errorf("--set %s is not allowed, because the handle says what it grants", name), "")
		case given != set[name]:
			return in, exit.Refused(fmt.Errorf("%s: the handle is bound to the holder %s of lifecycle %s, so %s must be %v, not %v", Placed(file, h, "holder"),
				h.Holder.Principal, h.Holder.LifecycleUID, name, given, set[name]),
				"only its holder may present or redeem a handle (§13.6)")
		}
	}
	return in, nil
}
