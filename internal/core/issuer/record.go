package issuer

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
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
	Revoked []string `json:"revoked,omitempty"` // the items of that list, which only --readmit lifts; version 1.1 leaves out those of Text

	Admitting []string `json:"admitting,omitempty"` // the ids of the rules that have admitted somebody
	Entries   []string `json:"entries,omitempty"`   // the keys that were revoked without an identity

	local bool // the records are below the working directory, so Given does not lead to the file of another deployment
}

// Provisioned is a logins file that callout provision has run with.
type Provisioned struct {
	Path      string
	Admitting []string // the ids of the rules that admit their sample
	Readmit   bool     // lift the revocations that the file lacks
}

// Remember keeps a logins file with the records of its policy or space. If the file may let a revoked person in, it warns and keeps the
// earlier text, unless Readmit is set.
func Remember(req target.Request, at target.State, file Provisioned) error {
	if _, err := os.Stat(at.Home); err != nil {
		return nil //nolint:nilerr // no policy is applied there, and the run may only have printed edits
	}
	unlock, err := lockRecord(req.Context, at)
	if err != nil {
		return err
	}
	defer unlock()
	text, err := ReadFile(file.Path)
	if err != nil {
		return nil //nolint:nilerr // it was a pipe, which has been read
	}
	logins, err := ReadLogins(file.Path, text)
	if err != nil {
		return err
	}
	r, err := newRecord(file.Path, text, req.Out)
	if err != nil {
		return err
	}
	was, _ := Recorded(at) // a damaged one is replaced
	r.Entries = was.Entries
	exists := func(id string) bool { return logins.ByRule[id] != "" }
	r.Admitting = sorted.Set(slice.Filter(was.Admitting, exists), file.Admitting)
	r.Revoked = sorted.Set(logins.Revoked.Items()) // a restore joins this list, and takes the text of one side
	if file.Readmit {
		noteLifted(req.Notes, "the records no longer refuse", was.missingIn(logins))
	} else {
		r.keepRevoked(req.Notes, was, logins)
	}
	sameFile := was.Text == r.Text && was.Given == r.Given // a colleague's clone is no change
	sameLists := slices.Equal(was.Revoked, r.Revoked) && slices.Equal(was.Admitting, r.Admitting)
	if sameFile && sameLists && was.Signer == r.Signer {
		return nil
	}
	return at.WriteJSON(req, recordFile, r)
}

// NoteReadmissions says whose revocation a run with Readmit would lift.
func NoteReadmissions(notes io.Writer, at target.State, now Logins) {
	was, _ := Recorded(at) // a damaged one is replaced
	lifted := was.missingIn(now)
	lifted.Identities = append(lifted.Identities, now.Leftovers()...)
	noteLifted(notes, "without --plan this run readmits", lifted)
}

func noteLifted(notes io.Writer, what string, lifted Revoked) {
	if names := sorted.Set(lifted.Names, namesOf(lifted.Identities)); len(names) > 0 {
		fmt.Fprintf(notes, "cotalctl: note: %s %s\n", what, textfmt.Printable(strings.Join(names, ", ")))
	}
}

// keepRevoked carries over what a logins file lacks of an earlier record.
func (r *Record) keepRevoked(notes io.Writer, was Record, now Logins) {
	r.Revoked = sorted.Set(r.Revoked, was.missingIn(now).Items())
	for _, f := range was.readmissions(now) {
		fmt.Fprintf(notes, "cotalctl: warning: %s; %s\n", f.Text, f.Hint)
		r.Text = was.Text
	}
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

// provisioned reads Text. A record of version 1.0 holds no revocation.
func (r Record) provisioned() (l Logins, known bool) {
	l, err := ReadLogins(r.Path, []byte(r.Text))
	return l, err == nil && r.Signer != ""
}

// AllRevoked returns whom the record refuses, whatever the logins file says now.
func (r Record) AllRevoked() Revoked {
	provisioned, known := r.provisioned()
	if !known {
		return Revoked{}
	}
	return ParseRevoked(sorted.Set(provisioned.Revoked.Items(), r.Revoked))
}

func (r Record) missingIn(now Logins) Revoked {
	missing := r.AllRevoked().Without(now.Revoked)
	missing.Names = now.unlisted(missing.Names)
	return missing
}

// readmissions returns the edits since the record that may let a revoked person in, at least at an instance that lacks the records.
func (r Record) readmissions(now Logins) (found []Finding) {
	provisioned, known := r.provisioned()
	if !known {
		return nil
	}
	add := func(names []string, format, hint string) {
		if len(names) > 0 {
			text := fmt.Sprintf(format, textfmt.Printable(apply.Names(names)))
			found = append(found, Finding{Kind: Down, Object: "callout", Text: text, Hint: hint + " with cotalctl callout provision --readmit"})
		}
	}
	missing := r.missingIn(now)
	add(sorted.Set(missing.Names, namesOf(now.needed(missing.Identities))),
		"the logins file lacks the revoked %s, whom an instance without the records may admit",
		"run cotalctl login revoke again, which adds to "+now.File+", or confirm the edit")
	add(now.openedSince(provisioned), "a rule now grants %s without an entry, so a revoked entry alone keeps nobody out",
		"put must back, or confirm the edit")
	if now.movedEntriesSince(provisioned) {
		add(r.Entries, "a rule now requires other entries, so the revoked %s may keep nobody out",
			"revoke the entries that those people have now, and confirm that")
	}
	add(now.unsettledSince(provisioned), "the revoked %s may log in under another name, because the params of a rule have changed",
		"list the names that they have now in "+now.File+", and confirm that")
	return found
}

// RememberRevoked adds to the record, so that no edit of the logins file undoes a revocation.
func RememberRevoked(ctx context.Context, at target.State, more Revoked, entries []string) error {
	unlock, err := lockRecord(ctx, at)
	if err != nil {
		return err
	}
	defer unlock()
	r, err := Recorded(at)
	if err != nil || r.Signer == "" {
		return err
	}
	r.Revoked = sorted.Set(r.Revoked, more.Without(ParseRevoked(r.Revoked)).Items())
	r.Entries = sorted.Set(r.Entries, entries)
	return at.WriteJSON(target.Request{Context: ctx}, recordFile, r)
}

// RecordPath returns the file that [Recorded] reads.
func RecordPath(at target.State) string { return at.Path(recordFile) }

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
		if now, err := ReadFile(place); err == nil {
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
	e.admitting = r.Admitting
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
