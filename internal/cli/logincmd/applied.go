package logincmd

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/check"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// recordsOf finds the records of the target that some keys were provisioned for. On the machine of a service there may be none.
func recordsOf(a *app.App, f flags.LoginsFlags, keys *calloutkeys.Keys, keysFile string) (at target.State, found bool) {
	homes := usualHomes(f)
	folder := filepath.Dir(keysFile)
	if way, err := source.ReadFile(filepath.Join(folder, calloutkeys.RecordsFile)); err == nil {
		homes = append(homes, filepath.Join(folder, filepath.FromSlash(strings.TrimSpace(string(way)))))
	}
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

func usualHomes(f flags.LoginsFlags) []string {
	return []string{record.Home(f.Dir), conf.Target{Path: f.Logins}.Home(), conf.Target{}.Home()}
}

// pointToRecords writes beside the keys where the records are, unless they are in a usual place. The commands that read the keys name no
// configuration and no store.
func pointToRecords(f flags.LoginsFlags, keysFolder, home string) error {
	home = workspace.Absolute(home)
	_, absent := os.Stat(home)
	if absent != nil || slices.Contains(slice.Map(usualHomes(f), workspace.Absolute), home) {
		return nil //nolint:nilerr // no policy is applied there
	}
	way, err := filepath.Rel(workspace.Absolute(keysFolder), home)
	if err != nil {
		return nil //nolint:nilerr // it is on another drive; login revoke says that it finds no records
	}
	path := filepath.Join(keysFolder, calloutkeys.RecordsFile)
	text := []byte(filepath.ToSlash(way) + "\n")
	if had, _ := source.ReadFile(path); bytes.Equal(had, text) { // a run with nothing to do needs no write access
		return nil
	}
	return files.Replace(path, text)
}

// servedRules returns the loader of a service. If the records are here, they limit what the files grant and whom they admit.
func servedRules(a *app.App, f flags.LoginsFlags, keys *calloutkeys.Keys, keysFile string, log *slog.Logger) func() (*login.Rules, error) {
	load := f.Reloader(a)
	at, found := recordsOf(a, f, keys, keysFile)
	if !found {
		return load
	}
	if f.Contract == "" {
		load = asApplied(a, f, at, load, log)
	}
	records := &loader.Records{At: at, Damaged: func(err error) {
		log.Warn("the revocations on record cannot be read", "error", err, "hint", exit.Advice(err))
	}}
	return func() (*login.Rules, error) {
		rules, err := load()
		if err == nil {
			records.AddTo(rules)
		}
		return rules, err
	}
}

// asApplied returns a loader that grants no more than was applied. An edit that only takes away counts at once,
// unless a rule would lose logins by it: the plan asks for consent to that.
func asApplied(a *app.App, f flags.LoginsFlags, at target.State, load func() (*login.Rules, error), log *slog.Logger) func() (*login.Rules, error) {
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
		const hint = "apply the file, or name it with --contract"
		if wider := issuer.Narrowed(rules.Contract, limit.Contract, rules.Space, rules.Profiles()); len(wider) > 0 {
			log.Warn("serving the applied version, because the file grants more", "profiles", wider, "hint", hint)
		} else if lost := check.Lost(check.Try(limit), check.Try(rules)); len(lost) > 0 {
			log.Warn("serving the applied version, because the file stops logins", "detail", lost[0].Text, "hint", hint)
		} else {
			return rules, nil
		}
		limit.Files = rules.Files
		return limit, nil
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
