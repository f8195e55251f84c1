package diff

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// The kinds of item in an [Outline].
const (
	kindRail     = "rail"
	kindCatchAll = "catch-all"
	kindStream   = "stream"
	kindBucket   = "bucket"
	kindConsumer = "consumer"
	kindProfile  = "profile"
)

var outlineKinds = []string{kindRail, kindCatchAll, kindStream, kindBucket, kindConsumer, kindProfile}

// layout holds what a contract declares, by kind and name. The values are forms: the templates of subjects, keys or consumer names.
type layout map[string]map[string][]string

func (l layout) add(kind, name string, forms ...string) {
	if l[kind] == nil {
		l[kind] = map[string][]string{}
	}
	l[kind][name] = sorted.Set(l[kind][name], forms)
}

func layoutOf(c *contract.Contract) layout {
	l, read, stored := layout{}, layout{}, layout{}
	names := bindingsOf(c, nil)
	for _, row := range c.Rows {
		switch op := row.Op; {
		case row.Deny || row.Builtin:
		case op.Kind == contract.OpPublish:
			l.addSubjects(bindingsOf(c, row).expand(op.Subject))
		case op.Kind == contract.OpSubscribe || op.Kind == contract.OpServe:
			read.addSubjects(bindingsOf(c, row).expand(op.Subject))
		case op.Kind == contract.OpKV && op.Key != nil && slices.Contains(op.Verbs, "put") && c.Resources[op.Resource] != nil:
			l.add(kindBucket, names.text(c.Resources[op.Resource].Name), bindingsOf(c, row).expand(*op.Key)...)
		}
	}
	for _, r := range c.Resources {
		if r.Bucket {
			l.add(kindBucket, names.text(r.Name))
			continue
		}
		l.add(kindStream, names.text(r.Name), names.expand(r.Subjects...)...)
		stored.addSubjects(names.expand(r.Subjects...))
	}
	for _, consumer := range c.Consumers {
		name, filters := names.text(consumer.Name), names.expand(consumer.Filters...)
		if consumer.Filter != nil {
			filters = names.expand(*consumer.Filter)
		}
		read.addSubjects(filters)
		l.add(kindConsumer, stem(name), strings.TrimSuffix(name+" on "+strings.Join(filters, " and "), " on "))
	}
	for _, name := range contract.DeclaredProfiles(c) {
		l.add(kindProfile, name)
	}
	l.fillFrom(read)
	l.fillFrom(stored)
	return l
}

// fillFrom adds the items of other that l lacks. Publish rows describe a rail best, so subscriptions and streams are used only
// for rails that have no publish row.
func (l layout) fillFrom(other layout) {
	for kind, items := range other {
		for name, forms := range items {
			if _, ok := l[kind][name]; !ok {
				l.add(kind, name, forms...)
			}
		}
	}
}

// addSubjects groups subjects by rail, which is the first token after the root. Subjects that begin with "$" are skipped.
func (l layout) addSubjects(subjects []string) {
	for _, s := range subjects {
		root := rootOf(s)
		switch first, _, _ := strings.Cut(s[len(root):], "."); {
		case strings.HasPrefix(s, "$"):
		case first == ">" || first == "*":
			l.add(kindCatchAll, s)
		default:
			l.add(kindRail, root+stem(first), s)
		}
	}
}

// rootOf returns a subject up to the token that names the space, such as "acme.{space}.", or "".
func rootOf(subject string) string {
	const space = "{space}."
	if before, _, ok := strings.Cut(subject, space); ok && !strings.ContainsAny(before, "{*") {
		return before + space
	}
	return ""
}

// stem replaces everything from the first placeholder on by "*", so that a name matches across versions even if its placeholders change.
func stem(name string) string {
	if fixed, _, ok := strings.Cut(name, "{"); ok {
		return fixed + "*"
	}
	return name
}

// bindings maps placeholders to the values that the contract defines for them.
type bindings map[string][]contract.Template

// bindingsOf collects the subject prefixes, and the literal loops and derived names of a row. Without a row, all profiles count.
func bindingsOf(c *contract.Contract, row *contract.Row) bindings {
	b := bindings{}
	for name, t := range c.Symbols {
		b.bind(name, t)
	}
	for _, p := range sorted.Values(c.Profiles) {
		if row == nil || row.Holds(p.Name) {
			for _, d := range p.Derive {
				b.bind(d.Name, d.Text)
			}
		}
	}
	if row != nil {
		for _, each := range row.Each {
			for _, literal := range each.Literals {
				b.bind(each.As, literal.Text)
			}
		}
	}
	return b
}

func (b bindings) bind(name string, t contract.Template) {
	if !t.IsZero() && !slices.ContainsFunc(b[name], func(known contract.Template) bool { return known.Source == t.Source }) {
		b[name] = append(b[name], t)
	}
}

func (b bindings) text(t contract.Template) string { return b.expand(t)[0] }

// maxForms bounds the expansion of one template. Beyond it, placeholders stay as they are written.
const maxForms = 1024

// expand returns every text that the templates stand for. Parameters stay placeholders.
func (b bindings) expand(templates ...contract.Template) (all []string) {
	for _, t := range templates {
		texts := []string{""}
		for _, part := range t.Parts {
			name := strings.Join(part.Path, ".")
			bound := b[name]
			b[name] = nil // prevents endless recursion: two names may be derived from each other
			values := b.expand(bound...)
			b[name] = bound
			if len(values) == 0 || len(values)*len(texts) > maxForms {
				values = []string{part.String()}
			}
			var longer []string
			for _, text := range texts {
				for _, value := range values {
					longer = append(longer, text+value)
				}
			}
			texts = longer
		}
		all = append(all, texts...)
	}
	return all
}
