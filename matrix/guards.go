package matrix

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"strings"
	"unicode"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// ruleFiles reads the texts of the Rego rules. Only the audit parses them, so that no other command needs OPA.
func (b *bundle) ruleFiles(fsys fs.FS, dir, label string) {
	names, err := ruleNames(fsys, dir, contract.RulesDir)
	if err != nil {
		b.fail(path.Join(label, contract.RulesDir), "directory cannot be read: "+reason(err), "")
	}
	b.rules = map[string]string{}
	for _, name := range names {
		if text, ok := source.ReadFS(b.r, fsys, path.Join(dir, name), path.Join(label, name)); ok {
			b.rules[path.Join(label, name)] = string(text)
		}
	}
}

// ruleNames lists the files of rules in and below a folder of the contract in dir. It follows links, since a rule must not be left out.
func ruleNames(fsys fs.FS, dir, folder string) (names []string, err error) {
	info, err := fs.Stat(fsys, path.Join(dir, folder))
	switch {
	case contract.IsRuleFile(folder):
		return []string{folder}, nil
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil || !info.IsDir():
		return nil, err
	}
	entries, err := fs.ReadDir(fsys, path.Join(dir, folder))
	for _, e := range entries {
		if source.Junk(e.Name()) {
			continue
		}
		below, err := ruleNames(fsys, dir, path.Join(folder, e.Name()))
		if err != nil {
			return nil, err
		}
		names = append(names, below...)
	}
	return names, err
}

var notComment = lazy.Regexp(`(?m)^\x{FEFF}?[ \t]*[^\s#\x{FEFF}]`)

// acceptedFile parses accepted.yaml, unless all its entries have been deleted.
func (b *bundle) acceptedFile(fsys fs.FS, name, label string) {
	if text, ok := source.ReadFS(b.r, fsys, name, label); ok && notComment().Match(text) {
		b.accepted = source.Parse(b.r, label, text)
	}
}

var changeName = lazy.Regexp(`^[^@\s]+@[0-9a-f]{10}$`)

// guards adds the rules of a bundle, and the changes that it accepts.
func (l *loader) guards(b *bundle) {
	l.c.Warnings = append(l.c.Warnings, b.warnings...)
	if l.c.Rules == nil && len(b.rules) > 0 {
		l.c.Rules = map[string]string{}
	}
	maps.Copy(l.c.Rules, b.rules)
	for _, item := range b.accepted.Elements() {
		m := item.Map("changes", "reason")
		why := reasonIn(m)
		for _, change := range m.Need("changes").Items() {
			name := matching(change, changeName(), "a change as audit --base names it, such as C101@0123456789")
			l.c.Accepted = append(l.c.Accepted, &contract.Waiver{Pos: item.Pos(), Code: name, Reason: why, Forever: true})
		}
	}
}

func reasonIn(m source.Map) string {
	why := m.Need("reason").Text()
	if why != "" && !strings.ContainsFunc(why, unicode.IsLetter) {
		m.Get("reason").Reject("reason must say in words why the change is intended", "")
	}
	return why
}
