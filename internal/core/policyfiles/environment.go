package policyfiles

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// MaxEnvironments is low because matrix check, audit and diff load the policy once for each. Loading refuses more.
const MaxEnvironments = 32

// Declared reads the environments of a main file: a map from each name to what it chooses, or only the names.
func Declared(root source.Node) []source.Field {
	n := root.Child(KeyEnvironments)
	if n.IsMap() {
		return n.Fields()
	}
	return slice.Map(n.OneOrMore(), func(name source.Node) source.Field { return source.Field{Key: name, Name: name.Text()} })
}

// Environments returns the environments that can be chosen, in the order of the main file. A stored copy has only its own, because the
// others may have changed since it was applied.
func (f *Files) Environments() []string {
	if f.storedFor != "" {
		return []string{f.storedFor}
	}
	declared := Declared(f.list[0].Root)
	return slice.Map(declared[:min(len(declared), MaxEnvironments)], func(e source.Field) string { return e.Name })
}

// Environment returns the environment that was chosen, or "".
func (f *Files) Environment() string { return f.environment }

// In returns the policy with an environment chosen. "" changes nothing. Loading reports a name that the policy does not have.
func (f *Files) In(environment string) *Files {
	chosen := *f
	chosen.environment = cmp.Or(environment, f.environment)
	return &chosen
}

// Each returns the policy in every environment, or as it is if it has none or one was chosen.
func (f *Files) Each() []*Files {
	if !Undecided(f) {
		return []*Files{f}
	}
	return slice.Map(f.Environments(), f.In)
}

// Undecided reports whether the policy has environments, of which none was chosen.
func Undecided(f *Files) bool { return f.environment == "" && len(f.Environments()) > 0 }

// CheckEnvironment fails unless a policy with environments has one of them chosen, and any other policy none.
func CheckEnvironment(f *Files) error {
	names := f.Environments()
	all := strings.Join(names, ", ")
	switch {
	case Undecided(f):
		return exit.Usage(fmt.Errorf("policy %s has the environments %s, and none was chosen", f.Name(), all), "choose one, as in --env "+names[0])
	case f.environment == "" || slices.Contains(names, f.environment):
		return nil
	case f.storedFor != "":
		return exit.Usage(fmt.Errorf("%s is policy %s as it was applied for environment %s, not %q", f.label, f.Name(), all, f.environment),
			"name the policy's own file, or the target of that environment")
	case len(names) == 0:
		return exit.Usage(fmt.Errorf("%s has no environments, so none named %q", f.label, f.environment),
			"leave out --env, or declare it under environments:")
	}
	return exit.Usage(fmt.Errorf("policy %s has no environment %q; its environments are %s", f.Name(), f.environment, all),
		source.Suggest(f.environment, names))
}
