package logincmd

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/login"
)

// recordsOf finds the records of the target that some keys were provisioned for. On the machine of a service there may be none.
func recordsOf(a *app.App, f flags.LoginsFlags, keys *calloutkeys.Keys) (at target.State, found bool) {
	homes := []string{record.Home(f.Dir), conf.Target{Path: f.Logins}.Home(), conf.Target{}.Home()}
	if w := a.Work; w != nil {
		if home, err := w.Home(); err == nil {
			homes = append(homes, home)
		}
		if account := w.Search().AppliedTo(keys.Space); account != "" {
			if store, err := w.Store(account); err == nil {
				homes = append(homes, store.Home())
			}
		}
	}
	for _, home := range homes {
		state := target.State{Home: home, Policy: keys.Space}
		record, err := issuer.Recorded(state)
		if record.Signer == calloutkeys.Public(keys.Callout.Seed) {
			return state, true
		}
		if applied, _ := state.AppliedText(); err != nil && applied != nil && !found { // a record that cannot be read may be theirs
			at = state
			found = true
		}
	}
	return at, found
}

// asApplied returns a loader that grants no more than was applied, if the records of that are here. An edit that only takes away counts at
// once, and so does the file of --contract. withheld is told of the profiles whose edit has to wait.
func asApplied(a *app.App, f flags.LoginsFlags, keys *calloutkeys.Keys, withheld func(profiles []string)) func() (*login.Rules, error) {
	load := f.Reloader(a)
	at, found := recordsOf(a, f, keys)
	if !found || f.Contract != "" {
		return load
	}
	return func() (*login.Rules, error) {
		rules, err := load()
		if err != nil {
			return nil, err
		}
		path, watched, err := inForce(f.Dir, at)
		if err != nil || path == "" {
			return rules, err
		}
		unedited := slices.Contains(rules.Files, path) || login.OriginOf(rules).Version.ID == record.VersionOf(path)
		rules.Files = slice.AppendNew(rules.Files, watched...)
		if unedited {
			return rules, nil
		}
		applied := f
		applied.Contract = path
		applied.Space = rules.Space
		applied.Env = ""
		limit, err := applied.Load(a)
		if err != nil {
			return nil, exit.Failed(fmt.Errorf("the rules do not fit what was last applied: %s", err.Error()), "apply the policy first")
		}
		if wider := issuer.Narrowed(rules.Contract, limit.Contract, rules.Space, rules.Profiles()); len(wider) > 0 {
			withheld(wider)
			limit.Files = rules.Files
			return limit, nil
		}
		return rules, nil
	}
}

// inForce returns the contract that was last applied or provisioned, or "", and the files that change with it.
func inForce(dir string, at target.State) (path string, watched []string, err error) {
	if text, err := at.AppliedText(); text != nil || err != nil {
		path, _ = at.Current() // it cannot fail
		return path, []string{path}, err
	}
	if at.Home != (spacedir.Target{Dir: dir}).Home() {
		return "", nil, nil
	}
	rec, err := record.Read(dir, at.Policy)
	if err == nil {
		path, err = record.ProvisionedContract(rec)
	}
	return path, record.Files(rec), err
}
