package guards

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
)

// Changes are the findings that an entry of accepted.yaml can accept.
type Changes struct {
	base   *Base
	next   *diff.Version
	byName map[string]*change

	profiles []string // those that the changes are about
}

// change is all that has happened to the declarations of one name.
type change struct {
	name     string
	findings []audit.Finding
	content  []string
	reason   string // set by Accept
}

var notInName = lazy.Regexp(`[^A-Za-z0-9_./-]+`)

func (all *Changes) add(name string, f audit.Finding, value string) {
	all.addAs(name, f, f.Subject, f.Message, value)
}

// addAs adds a finding, and the content that the digest covers for it.
func (all *Changes) addAs(name string, f audit.Finding, content ...string) {
	name = notInName().ReplaceAllString(name, "_")
	if all.byName[name] == nil {
		all.byName[name] = &change{name: name}
	}
	c := all.byName[name]
	c.findings = append(c.findings, f)
	c.content = append(c.content, content...)
}

// id has a digest of the change, so that accepting it does not accept the next edit of the same declaration.
func (c *change) id() string {
	sum := sha256.Sum256([]byte(strings.Join(c.content, "\x00")))
	return fmt.Sprintf("%s@%x", c.name, sum[:5])
}

// reason returns why a change is intended, or "". An entry that the base already has was about an earlier change.
func (all *Changes) reason(c *change) string {
	id := c.id()
	names := func(w *contract.Waiver) bool { return w.Code == id }
	entries := slice.Filter(all.next.Accepted, names)
	if len(entries) > len(slice.Filter(all.base.Accepted, names)) {
		return entries[len(entries)-1].Reason
	}
	return c.reason
}

func (all *Changes) open() []*change {
	return slice.Filter(sorted.Values(all.byName), func(c *change) bool { return all.reason(c) == "" })
}

// Line returns the entry of accepted.yaml that accepts the open changes, or "" if there are none.
func (all *Changes) Line(reason string) string {
	open := all.open()
	if len(open) == 0 {
		return ""
	}
	return fmt.Sprintf("- {reason: %q, changes: [%s]}", reason, strings.Join(slice.Map(open, (*change).id), ", "))
}

var comment = lazy.Regexp(`#[^\r\n]*`)

// Accept adds [Changes.Line] to the contract's file, and returns how many changes that accepts.
func (all *Changes) Accept(file, reason string) (int, error) {
	open := all.open()
	if len(open) == 0 {
		return 0, nil
	}
	text, err := source.ReadFile(file)
	if err == nil {
		text, err = source.Text(file, text)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, err
	}
	if len(all.next.Accepted) == 0 { // no entry can follow an empty list, so only the comments stay
		text = bytes.Join(comment().FindAll(text, -1), []byte("\n"))
	}
	if len(text) == 0 {
		text = []byte("# Changes of guards that were intended. cotalctl audit --base counts only the entries that the base lacks.")
	}
	text = all.insert(text, all.Line(reason))
	var check source.Report
	source.Parse(&check, file, text)
	if check.Err() != nil {
		return 0, exit.Failed(fmt.Errorf("an entry cannot be appended to %s", file), "add it by hand: "+all.Line(reason))
	}
	if err := mergeByUnion(file); err != nil {
		return 0, err
	}
	for _, c := range open {
		c.reason = reason
	}
	return len(open), files.Replace(file, text)
}

// Findings returns the findings of all changes. Those of accepted ones are waived.
func (all *Changes) Findings() (found []audit.Finding) {
	for _, c := range sorted.Values(all.byName) {
		reason := all.reason(c)
		for _, f := range c.findings {
			if reason != "" {
				f.Waived = &audit.Waiver{Reason: problem.Redact(reason)}
			}
			found = append(found, f)
		}
	}
	return found
}
