// Package changelog writes and reads the log that every target keeps of its changes (docs/log.md). A writer only appends, so the size of
// the log costs it nothing. origin.go finds out who runs a command, and replay.go who had access at a time.
package changelog

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// The events. Those of the doctor are in package keydir.
const (
	Apply   = "apply"   // written before a run's first change
	Outcome = "outcome" // of the last Apply; a later run that finds nothing left to do adds one
	Mint    = "mint"
	Change  = "change" // of any other command
)

// Entry is one line of the log. It has no seed, password or JWT.
type Entry struct {
	Schema string `json:"schema"`
	Time   string `json:"time"`
	Millis int64  `json:"unix_ms,omitempty"`
	Origin
	Event  string `json:"event"`
	User   string `json:"user,omitempty"` // this and Reason are only in the events of keydir
	Reason string `json:"reason,omitempty"`

	Items      []apply.Item     `json:"items,omitempty"`
	Disconnect []string         `json:"disconnect,omitempty"`
	Renamed    contract.Renames `json:"renamed,omitempty"`
	Issued     []apply.Login    `json:"issued,omitempty"`
	Ended      []apply.Login    `json:"ended,omitempty"`
	Barred     []string         `json:"barred,omitempty"` // listed users who were revoked by hand

	First    bool     `json:"first,omitempty"`    // it has made the space, so no credential is older
	Policy   string   `json:"policy,omitempty"`   // the whole text
	Replaces string   `json:"replaces,omitempty"` // the Digest of the policy that was on record before
	Contract string   `json:"contract,omitempty"` // the version, for a space without a policy
	Reached  []string `json:"reached,omitempty"`  // the servers that have the change
	Error    string   `json:"error,omitempty"`
	Void     bool     `json:"void,omitempty"` // the run failed, and the earlier policy is still on record
	Late     bool     `json:"late,omitempty"` // a later run has written the entry
}

// At returns the time of the entry.
func (e *Entry) At() time.Time {
	if e.Millis != 0 {
		return time.UnixMilli(e.Millis)
	}
	at, _ := time.Parse(time.RFC3339, e.Time) // Read has checked it
	return at
}

// Failed records an error, which may be nil.
func (e *Entry) Failed(err error) {
	if err != nil {
		e.Error = textfmt.Shorten(problem.Redact(show.Name(err.Error())), 500)
	}
}

// Line dates the entry, and encodes it.
func (e Entry) Line(now time.Time) ([]byte, error) {
	e.Schema = keydir.LogSchema
	e.Time = textfmt.Stamp(now)
	e.Millis = now.UnixMilli()
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(e)
	return line.Bytes(), err
}

// Append adds an entry to the log in the folder of a space or policy.
func Append(folder string, now time.Time, e Entry) error {
	line, err := e.Line(now)
	if err != nil {
		return err
	}
	return keydir.AppendLines(folder, line)
}

// Warn reports that a change which is made, or must be made, could not be logged. err may be nil.
func Warn(notes io.Writer, err error) {
	if err != nil {
		fmt.Fprintf(notes, "cotalctl: warning: the log lacks this change: %s\n", show.Name(err.Error()))
	}
}

// Text returns a policy's file as UTF-8, which JSON needs.
func Text(file []byte) string {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), file) // it has been parsed
	return string(text)
}

// Digest identifies the Text of a policy. It is "" if there is none.
func Digest(policy string) string {
	if policy == "" {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte(policy)))
}

// LoginOf returns a credential as the log has it.
func LoginOf(i keydir.Issued) apply.Login {
	return apply.Login{Name: i.Name, Profile: i.Profile, Key: i.User, IssuedAt: i.IssuedAt, Expires: i.Expires}
}

// Log is the log of one space or policy.
type Log struct {
	Entries []*Entry // the oldest first, without the doctor's passes
	Damaged []Damage
}

// Read reads the log in a folder. A missing one is empty.
func Read(folder string) (*Log, error) {
	log := &Log{}
	err := log.readFile(filepath.Join(folder, keydir.LogFile))
	for _, waiting := range keydir.Waiting(folder) {
		log.add([]byte(waiting.Log), 0)
	}
	// The other entries keep their order, because the clocks of a team differ.
	for i, e := range log.Entries {
		for at := i; e.Late && at > 0 && log.Entries[at-1].At().After(e.At()); at-- {
			log.Entries[at-1], log.Entries[at] = e, log.Entries[at-1]
		}
	}
	return log, err
}

func (l *Log) readFile(path string) error {
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file", show.Path(path))
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewReader(f)
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		l.add(bytes.TrimPrefix(line, []byte("\ufeff")), number)
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func (l *Log) add(line []byte, number int) {
	e := &Entry{}
	switch {
	case len(bytes.TrimSpace(line)) == 0:
	case json.Unmarshal(line, e) != nil || e.Schema != keydir.LogSchema || e.At().IsZero():
		l.Damaged = append(l.Damaged, Damage{Line: number, Before: len(l.Entries)})
	case e.Event != keydir.LogDoctorPassed:
		l.Entries = append(l.Entries, e)
	}
}

// Damage is a line that cannot be read.
type Damage struct {
	Line   int
	Before int // the number of entries before it
}

func (d Damage) String() string { return fmt.Sprintf("line %d of the log cannot be read", d.Line) }
