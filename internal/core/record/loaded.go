package record

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// Loaded is a space with its contract. It is a plain value: reading it needs no lock, and changing a copy changes no file.
type Loaded struct {
	Name     string
	Dir      *keydir.Dir // nil in the plan for a directory that does not exist yet
	Info     keydir.SpaceInfo
	Contract *contract.Contract
	Topology *contract.Topology
	Version  string // the contract's version, if the space stores the contract's files

	// WithoutContract says that the contract failed to load. Contract and Topology then have only the roles and the accounts.
	WithoutContract bool
}

// Record returns the space's space.yaml with its location.
func (s Loaded) Record() Record { return Record{SpaceInfo: s.Info, Dir: s.Dir.Path(), Space: s.Name} }

// AccountLabel returns the name of an account as plans print it.
func (s Loaded) AccountLabel(account string) string {
	oneOfSeveral := len(s.Topology.Accounts) > 1 && account != ""
	isCallout := s.Info.Callout && account == keydir.CalloutAccount
	if oneOfSeveral || isCallout {
		return s.Name + "/" + account
	}
	return s.Name
}

// Account reads an account by its name in the topology.
func (s Loaded) Account(name string) (*keydir.Account, error) {
	return s.Dir.Account(s.Name, keydir.AccountID(s.Topology.Accounts, name))
}

// ManagedByApply reports whether cotalctl apply manages the space.
func (s Loaded) ManagedByApply() bool {
	return ManagedByApply(Record{SpaceInfo: s.Info, Space: s.Name})
}

// CheckNoSystemProfile refuses a policy that needs its own keys in the system account. Call it when an external operator owns that account.
func (s Loaded) CheckNoSystemProfile() error {
	for _, p := range sorted.Values(s.Contract.Profiles) {
		if HasSystemKey(s.Contract, s.Topology, p) {
			return exit.Refused(fmt.Errorf("profile %s is in the system account, which belongs to the operator", p.Name),
				"give it a policy of its own, and apply that with --nsc")
		}
	}
	return nil
}

// HasSeedOf reports whether a scoped key's seed is stored.
func (s Loaded) HasSeedOf(k keydir.ScopedKey) (bool, error) {
	if k.Key == "" {
		return false, nil
	}
	return s.Dir.HasSeed(k.Key)
}

// Template compiles the permissions of a scoped key. pos has the source positions of the key's parameters, and may be nil.
func (s Loaded) Template(k keydir.ScopedKey, pos map[string]problem.Pos) (*compile.Template, error) {
	profile, ok := s.Contract.Profiles[k.Profile]
	if !ok {
		return nil, exit.Refused(fmt.Errorf("scoped key %s of space %s: profile %s is not declared by %s",
			k.Name, s.Name, k.Profile, s.Contract.Name), "remove it: cotalctl deprovision scoped "+k.Name)
	}
	return compile.NewTemplate(s.Contract, s.Topology, profile, jwtplan.Fixed(k, s.Name, pos), k.Account)
}

// ScopeOf returns a scoped key in the form that the account JWT stores.
func (s Loaded) ScopeOf(k keydir.ScopedKey) (*jwt.UserScope, error) {
	t, err := s.Template(k, nil)
	if err != nil {
		return nil, err
	}
	role := k.Name
	if s.Contract.Policy {
		role = s.Name + "/" + k.Name
	}
	return jwtplan.Scope(s.Contract, t, k, role), nil
}

// StrandedStores lists the stores of an earlier contract for which the space's contract has no store with the same name and account.
func (s Loaded) StrandedStores(earlier *contract.Contract, earlierTopology *contract.Topology) []string {
	kept := storesOf(s.Contract, s.Topology, s.Name)
	return slices.DeleteFunc(storesOf(earlier, earlierTopology, s.Name), func(store string) bool { return slices.Contains(kept, store) })
}

// storesOf describes the stores of a contract by the names that they have on the servers.
func storesOf(c *contract.Contract, t *contract.Topology, space string) (stores []string) {
	scope, errScope := compile.NewScope(c, t, nil, compile.Input{Values: map[string]any{compile.SpaceParam: space}})
	for _, r := range sorted.Values(c.Resources) {
		kind, nameOf := "stream", scope.StreamName
		if r.Bucket {
			kind, nameOf = "bucket", scope.BucketName
		}
		var name string
		if errScope == nil {
			name, _ = nameOf(r.ID) // the plan reports a name that cannot be compiled
		}
		stores = append(stores, fmt.Sprintf("%s %s in account %s", kind, cmp.Or(name, r.Name.Source), t.Account(r.ID, r.Home)))
	}
	return stores
}

// ForProvision describes the space for package provision.
func (s Loaded) ForProvision() *provision.Space {
	settings := map[string]string{}
	for name, value := range s.Info.Settings {
		if setting := s.Contract.Settings[name]; setting != nil {
			maps.Copy(settings, setting.Values[value])
		}
	}
	sp := &provision.Space{Contract: Limited(s.Contract, s.Info), Topology: s.Topology, Name: s.Name, Settings: settings,
		Replicas: s.Info.Replicas}
	if !s.ManagedByApply() { // apply has never run here, so provision created every consumer that has no owner mark
		sp.MadeUnmarked = func(string, resources.Config) bool { return true }
	}
	return sp
}

// AccountsByName reads all accounts of the topology.
func (s Loaded) AccountsByName() (map[string]*keydir.Account, error) {
	all := map[string]*keydir.Account{}
	for _, name := range s.Topology.Accounts {
		a, err := s.Account(name)
		if err != nil {
			return nil, err
		}
		all[name] = a
	}
	return all, nil
}

// AccountNames returns the names of the topology's accounts, by public key.
func (s Loaded) AccountNames() (map[string]string, error) {
	all, err := s.AccountsByName()
	names := map[string]string{}
	for name, a := range all {
		names[a.Public] = name
	}
	return names, err
}

// CheckCalloutName refuses a contract that has an account with the name of the callout's account.
func (s Loaded) CheckCalloutName() error {
	if s.Info.Callout && slices.Contains(s.Topology.Accounts, keydir.CalloutAccount) {
		return exit.Refused(fmt.Errorf("the callout of space %s needs the account name %s", s.Name, keydir.CalloutAccount),
			"give the contract's account another name")
	}
	return nil
}
