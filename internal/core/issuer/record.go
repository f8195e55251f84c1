package issuer

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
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
	Revoked []string `json:"revoked,omitempty"` // the names that were listed since

	local bool // the records are below the working directory, so Given does not lead to the file of another deployment
}

// Remember keeps a logins file with the records of its policy or space. If the file lets a revoked person in, it warns and keeps the earlier
// text, unless readmit is set.
func Remember(req target.Request, at target.State, path string, readmit bool) error {
	if _, err := os.Stat(at.Home); err != nil {
		return nil //nolint:nilerr // no policy is applied there, and the run may only have printed edits
	}
	unlock, err := lockRecord(req.Context, at)
	if err != nil {
		return err
	}
	defer unlock()
	text, err := source.ReadFile(path)
	if err != nil {
		return nil //nolint:nilerr // it was a pipe, which has been read
	}
	r, err := newRecord(path, text, req.Out)
	if err != nil {
		return err
	}
	was, _ := Recorded(at) // a damaged one is replaced
	if logins, err := ReadLogins(path, text); err == nil && !readmit {
		for _, f := range was.readmissions(logins) {
			fmt.Fprintf(req.Notes, "cotalctl: warning: %s; %s\n", f.Text, f.Hint)
			r.Text = was.Text
			r.Revoked = sorted.Set(was.Revoked, logins.Names)
		}
	}
	sameFile := was.Text == r.Text && was.Given == r.Given // a colleague's clone is no change
	if sameFile && was.Signer == r.Signer && slices.Equal(was.Revoked, r.Revoked) {
		return nil
	}
	return at.WriteJSON(req, recordFile, r)
}

func newRecord(path string, text []byte, out target.Out) (r Record, err error) {
	r = Record{Schema: recordSchema, Text: string(text)}
	if r.Path, err = filepath.Abs(path); err != nil {
		return r, err
	}
	r.Given = show.Relative(r.Path)
	if r.Keys, err = filepath.Abs(out.Path(calloutkeys.KeysFile)); err != nil {
		return r, err
	}
	keys, err := calloutkeys.Read(r.Keys)
	if err != nil {
		return r, err
	}
	r.Signer = calloutkeys.Public(keys.Callout.Seed)
	return r, nil
}

// lockRecord does not take the target's lock, so that a revocation never waits for a long apply.
func lockRecord(ctx context.Context, at target.State) (unlock func(), err error) {
	if err := files.MkdirAll(at.Path("")); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return files.Lock(ctx, at.Path("callout-logins.lock"))
}

// readmissions returns the edits since the record that may let a revoked person in.
func (r Record) readmissions(now Logins) (found []Finding) {
	provisioned, err := ReadLogins(r.Path, []byte(r.Text))
	if err != nil || r.Signer == "" {
		return nil
	}
	add := func(names []string, format, hint string) {
		if len(names) > 0 {
			text := fmt.Sprintf(format, textfmt.Printable(apply.Names(names)))
			found = append(found, Finding{Kind: Down, Object: "callout", Text: text, Hint: hint + " with cotalctl callout provision --readmit"})
		}
	}
	lost := slice.Filter(sorted.Set(provisioned.Names, r.Revoked), func(name string) bool { return !now.lists(name) })
	add(lost, "the revoked %s can log in again", "list the name in "+now.File+" again, or confirm the edit")
	add(now.openedSince(provisioned), "a rule now grants %s without an entry, also to people whose entry is revoked",
		"put must back, or confirm the edit")
	add(now.unsettledSince(provisioned), "the revoked %s may log in under another name, because the params of a rule have changed",
		"list the names that they have now in "+now.File+", and confirm that")
	return found
}

// RememberRevoked adds a name to the record, so that an older logins file does not undo its revocation unnoticed.
func RememberRevoked(ctx context.Context, at target.State, name string) error {
	unlock, err := lockRecord(ctx, at)
	if err != nil {
		return err
	}
	defer unlock()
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
			e.readmissions = r.readmissions(logins)
		}
	}
	return e
}
