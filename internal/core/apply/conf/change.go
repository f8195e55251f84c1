package conf

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// change holds the new content of the policy's sections (a draft), and the configuration files that result from it.
type change struct {
	draft
	digest string
	texts  map[string]string // new contents of the changed files, by path
	after  *config
	order  []string
}

func (r *planner) changeTo(revision int, kept map[place][]string) (c change, err error) {
	if c.draft, c.digest, err = r.withOwnLogins(revision, kept); err == nil {
		c.texts, err = r.conf.edit(c.draft)
	}
	return c, err
}

// planChange edits the configuration in memory if it differs from the draft, and checks that nothing else has changed.
func (r *planner) planChange() error {
	kept := r.keptVariables()
	r.rec.Deletes = r.rec.Deletes || r.DeleteConsumers
	if c, err := r.changeTo(r.rec.Revision, kept); err != nil || len(c.texts) == 0 && !r.drifted && c.digest == r.rec.Digest {
		return err
	}
	r.rec.Deletes = r.DeleteConsumers
	r.rec.Needs = r.needs
	r.rec.Sees = true
	r.rec.Sessions = len(r.mqttAccounts()) > 0
	r.rec.Lists = r.conf.joinsOthers() || len(r.servers) > 1
	var c change
	var err error
	for again := true; again; again = r.keep(kept, unused(r.conf, c.after, c.draft)) {
		if c, err = r.changeTo(r.rec.Revision+1, kept); err != nil {
			return err
		}
		if c.after, err = r.conf.with(c.texts); err != nil {
			return err
		}
	}
	if err := prove(r.conf, c.after, c.draft); err != nil {
		return err
	}
	known, err := accepted(r.conf, c.after)
	if err != nil {
		return err
	}
	for _, k := range known {
		r.warn(apply.Note, fmt.Sprintf("%s: your server may refuse to reload: %s", k.At, k.Reason))
	}
	r.change = &c
	c.order, err = writeOrder(r.conf, c.texts)
	return err
}

// keptVariables returns the variables that apply's own login mentions only so that they stay in use. That login is the first entry of a
// section.
func (r *planner) keptVariables() map[place][]string {
	kept := map[place][]string{}
	for p, c := range r.conf.sections {
		entries := r.conf.entries(p)
		if i := slices.IndexFunc(entries, func(e entry) bool { return c.holds(e.span) }); i >= 0 {
			for _, field := range entries[i].span.Children {
				if _, name, ok := strings.Cut(r.conf.text(field), ": $"); ok && r.conf.defines(name) {
					kept[p] = append(kept[p], "$"+name)
				}
			}
		}
	}
	return kept
}

func (s *config) defines(variable string) bool {
	for n := range s.Root.All() {
		if n.Used && n.Key == variable {
			return true
		}
	}
	return false
}

// keep adds each named variable to kept, under every list in which a replaced entry used it. It reports whether it added any.
func (r *planner) keep(kept map[place][]string, names []string) (added bool) {
	for _, name := range names {
		for _, e := range slices.Concat(r.draft.cuts, sorted.Values(r.inside)) {
			if variable := "$" + name; r.conf.refers(e.span, variable) && !slices.Contains(kept[e.place], variable) {
				kept[e.place], added = append(kept[e.place], variable), true
			}
		}
	}
	return added
}

func (s *config) refers(span *natsconf.Span, variable string) bool {
	return s.texts[span.File][span.Start:span.End] == variable ||
		slices.ContainsFunc(span.Children, func(c *natsconf.Span) bool { return s.refers(c, variable) })
}

// recordChange updates the record to match the edited configuration, and writes it.
func (r *rollout) recordChange() error {
	rec, c := r.rec, r.change
	rec.setAccounts(r.accounts)
	rec.Revision, rec.Digest, rec.Sections, rec.Files = c.revision, c.digest, map[string]string{}, nil
	for p, section := range c.after.sections {
		file, err := filepath.Rel(filepath.Dir(r.Path), section.file)
		if err != nil {
			return err
		}
		rec.Sections[p.String()], rec.Files = checksum(section.text), append(rec.Files, filepath.ToSlash(file))
	}
	rec.Loaded = sorted.Set(slice.Map(c.after.places(), func(p place) string { return p.account }))
	rec.Main = filepath.Base(r.Path)
	slices.Sort(rec.Files)
	rec.Files = slices.Compact(rec.Files)
	return r.writeRecord()
}
