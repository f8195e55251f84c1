package issuer

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	recordFile   = "callout-logins.json"
	recordSchema = "cotalctl/logins-record/v1"
)

// Record is what callout provision last ran with. Version 1.0 has only the path and the text.
type Record struct {
	Schema  string   `json:"schema"`
	Path    string   `json:"path"` // of the logins file; absolute, on the machine of that run
	Text    string   `json:"text"`
	Given   string   `json:"given,omitempty"`   // that path from the run's working directory
	Keys    string   `json:"keys,omitempty"`    // the absolute path of the service's keys
	Signer  string   `json:"signer,omitempty"`  // the public key that signs answers
	Revoked []string `json:"revoked,omitempty"` // the names that login revoke has listed since

	local bool // the records are below the working directory, so Given does not lead to the file of another deployment
}

// Remember keeps a logins file with the records of its policy or space.
func Remember(req target.Request, at target.State, path string) error {
	if _, err := os.Stat(at.Home); err != nil {
		return nil //nolint:nilerr // no policy is applied there, and the run may only have printed edits
	}
	text, err := source.ReadFile(path)
	if err != nil {
		return nil //nolint:nilerr // it was a pipe, which has been read
	}
	r := Record{Schema: recordSchema, Text: string(text)}
	if r.Path, err = filepath.Abs(path); err != nil {
		return err
	}
	r.Given = show.Relative(r.Path)
	if r.Keys, err = filepath.Abs(req.Out.Path(calloutkeys.KeysFile)); err != nil {
		return err
	}
	keys, err := calloutkeys.Read(r.Keys)
	if err != nil {
		return err
	}
	r.Signer = calloutkeys.Public(keys.Callout.Seed)
	was, _ := Recorded(at)                                                                          // a damaged one is replaced
	if was.Text == r.Text && was.Given == r.Given && was.Signer == r.Signer && was.Revoked == nil { // a colleague's clone is no change
		return nil
	}
	return at.WriteJSON(req, recordFile, r)
}

// RememberRevoked adds a name to the record, so that an older logins file does not undo its revocation unnoticed.
func RememberRevoked(ctx context.Context, at target.State, name string) error {
	r, err := Recorded(at)
	if err != nil || r.Signer == "" {
		return err
	}
	r.Revoked = sorted.Set(r.Revoked, []string{name})
	return at.WriteJSON(target.Request{Context: ctx}, recordFile, r)
}

// Recorded returns the record, which is zero if there is none.
func Recorded(at target.State) (r Record, err error) {
	text, err := at.Read(recordFile)
	if err == nil && text != nil && (json.Unmarshal(text, &r) != nil || r.Schema != recordSchema) {
		err = exit.Failed(fmt.Errorf("%s is damaged", show.Path(at.Path(recordFile))), "run cotalctl callout provision again")
	}
	r.local = filepath.IsLocal(show.Relative(at.Home))
	return r, err
}

// Current reads the logins file as it is now: by its recorded paths, or else in one of some folders. If it is not found, it returns the
// recorded text.
func (r Record) Current(folders ...string) (path string, text []byte, found bool) {
	guesses := slice.Map(folders, func(folder string) string { return filepath.Join(folder, filepath.Base(r.Path)) })
	recorded := []string{r.Path, r.Given}
	if r.local {
		slices.Reverse(recorded)
	}
	for _, place := range append(recorded, guesses...) {
		if now, err := source.ReadFile(place); err == nil {
			return place, now, true
		}
	}
	return r.Path, []byte(r.Text), false
}

// From returns e with what the records of a policy or space say.
func (e Expected) From(at target.State) Expected {
	if text, _ := at.Read(keydir.CalloutFile); text != nil { // a configuration has none
		if keys, err := keydir.ParseCallout(at.Path(keydir.CalloutFile), text); err == nil {
			e.Keys = digest(append(sorted.Values(keys.Signers), keys.Answer)...)
		}
	}
	if e.Policy && e.Earlier == nil {
		e.Earlier = func() (all []Version) {
			path, _ := at.Previous() // without one, nothing loads
			if previous, err := matrix.LoadFile(path); err == nil {
				all = append(all, Version{Contract: previous})
			}
			return all
		}
	}
	r, _ := Recorded(at) // without it, the file counts as not checked
	if path, text, found := r.Current(); found && !e.Plane {
		logins, err := ReadLogins(path, text)
		e.unread = err
		if err == nil {
			e.Logins = &logins
		}
		if provisioned, err := ReadLogins(path, []byte(r.Text)); err == nil && r.Signer != "" {
			e.unsettled = logins.unsettledSince(provisioned)
			e.opened = logins.openedSince(provisioned)
			e.readmitted = slice.Filter(sorted.Set(provisioned.Names, r.Revoked), func(name string) bool { return !logins.lists(name) })
		}
	}
	return e
}
