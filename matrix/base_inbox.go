package matrix

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/profiles"
)

const (
	inboxPrivate = "private"
	inboxShared  = "shared"
)

// inboxChoice returns the profile's "inbox:" value, or the contract's if the profile has none.
func (l *loader) inboxChoice(d profiles.Decl) source.Node {
	if d.InboxChoice.Given() {
		return d.InboxChoice
	}
	return l.defaultInbox
}

// setInbox works out the inbox prefix of a profile, if the contract asks for one.
func (l *loader) setInbox(d profiles.Decl) {
	switch n := l.inboxChoice(d); {
	case l.overlay:
		if d.Overlay && d.InboxChoice.Given() {
			n.Reject("an overlay cannot set inbox", "its profiles have the inbox of "+l.c.Base.Name)
		}
	case textOf(n) == inboxPrivate, !n.Given() && l.asks(partInbox):
		d.Inbox = privateInbox(cmp.Or(l.firstNames[d.Name], d.Name), d.Profile)
	case textOf(n) == inboxShared:
		d.Inbox = contract.Lit(subject.Inbox)
	case n.Given():
		d.Inbox = l.inboxPrefix(n, l.envs[d.Name])
	}
}

// privateInbox returns _INBOX_<name>, followed by each parameter that is always one literal token, in alphabetical order.
func privateInbox(name string, p *contract.Profile) contract.Template {
	var names []string
	if p.Family != nil {
		names = append(names, p.Family.Param)
	}
	for _, param := range p.Params {
		if alwaysOneToken(param) {
			names = append(names, param.Name)
		}
	}
	text := subject.Inbox + "_" + name
	for _, name := range slices.Sorted(slices.Values(names)) {
		text += ".{" + name + "}"
	}
	return joinTemplate(text)
}

func alwaysOneToken(p *contract.Param) bool {
	if p.Optional && p.Default == nil {
		return false
	}
	if g := p.Type.Grammar; p.Type.Kind == contract.TypeScalar && g != nil {
		return (!g.Dotted || g.AsToken["."] != "") && g.Star == contract.StarNone && !g.Tail
	}
	return p.Type.Kind == contract.TypeEnum && !slices.ContainsFunc(p.Type.Enum, func(v string) bool { return !subject.IsToken(v) })
}

// inboxPrefix reads a custom inbox prefix. The first token must be literal, because services may publish to any subject below it.
func (l *loader) inboxPrefix(n source.Node, e *env) contract.Template {
	t, ok := profiles.Template(n)
	if !ok || !l.checkText(n, t, e) {
		return contract.Template{}
	}
	first, _, _ := strings.Cut(t.Source, ".")
	hint := source.Suggest(t.Source, []string{inboxPrivate, inboxShared})
	switch stored := l.storing(l.coveringPatterns(joinTemplate(t.Source, ".>"), nil)); {
	case hint != "":
	case slices.ContainsFunc(e.samples(t), func(s string) bool { return strings.ContainsAny(s, "*>") }):
		hint = "leave out the wildcards: the profile gets everything below the prefix"
	case strings.ContainsAny(first, "{$") || first == "_R_":
		hint = "begin with a fixed token of your own, as in _INBOX_app.{user}"
	case len(stored) > 0:
		hint = fmt.Sprintf("stream %s would store the answers; choose a prefix outside its subjects", stored[0].ID)
	default:
		l.checkSubject(n, joinTemplate(t.Source, ".>"), e)
		return t
	}
	n.Reject(fmt.Sprintf("inbox must be private, shared or a prefix such as _INBOX_app, not %q", t.Source), hint)
	return contract.Template{}
}

// inboxRows lets each profile subscribe to its inbox.
func (l *loader) inboxRows() {
	for _, d := range l.decls {
		if d.Inbox.IsZero() {
			continue
		}
		at := d.Pos
		if n := l.inboxChoice(d); n.Given() {
			at = n.Pos()
		}
		l.inboxRow(d.Profile, at)
	}
}

func (l *loader) inboxRow(p *contract.Profile, at problem.Pos) {
	l.addRow(partInbox+"-"+p.Name, at, []string{p.Name}, contract.Op{Kind: contract.OpSubscribe, Subject: joinTemplate(p.Inbox.Source, ".>")})
}
