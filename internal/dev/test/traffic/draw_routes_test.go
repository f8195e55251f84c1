//go:build integration

package traffic_test

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

const wildcardCall = "{{wildcard(%d)}}"

// streamSettings are the settings that a stream may get, as a policy writes them.
var streamSettings = map[string]any{
	"allow_direct": true, "allow_rollup_hdrs": true, "allow_msg_ttl": true, "subject_delete_marker_ttl": "1m", "allow_msg_schedules": true,
	"no_ack": true, "deny_purge": true, "deny_delete": true,
}

// busyPattern draws a pattern, and prefers those on which messages enter or leave the account. This makes chains of routes likely.
func (d drawer) busyPattern(e *estate, a *account) string {
	var busy []string
	for _, x := range a.Exports {
		busy = append(busy, x.Subject)
	}
	for _, im := range a.Imports {
		if im.Local != nil {
			busy = append(busy, strings.NewReplacer("$1", "*", "$2", "*").Replace(*im.Local))
		} else if im.Prefix == nil {
			busy = append(busy, im.Subject)
		}
	}
	for _, other := range e.Accounts {
		for _, x := range other.Exports {
			if e.Form == asPolicy && slices.Contains(x.To, a.ID) {
				busy = append(busy, x.Subject)
			}
		}
	}
	if len(busy) == 0 || d.percent(35) {
		return d.pattern()
	}
	return pick(d, busy...)
}

// addShare adds an export, and an import of it in another account.
func (d drawer) addShare(e *estate) {
	from, to := &e.Accounts[d.IntN(len(e.Accounts))], &e.Accounts[d.IntN(len(e.Accounts))]
	if len(e.Accounts) == 1 {
		return
	}
	for to == from {
		to = &e.Accounts[d.IntN(len(e.Accounts))]
	}
	x := export{Service: d.percent(45), Subject: d.busyPattern(e, from), Private: d.percent(45), To: []string{to.ID}}
	if d.form == asJWT && d.percent(30) {
		x.To = nil
	}
	from.Exports = append(from.Exports, x)
	if d.form == asPolicy {
		return
	}
	im := imported{Service: x.Service, From: from.ID, Subject: pick(d, x.Subject, d.narrowed(x.Subject))}
	switch {
	case d.percent(45):
		im.Local = new(renamed(im.Subject, pick(d, roots...), "$%d", d.percent(60)))
	case !x.Service && d.percent(35):
		im.Prefix = new(pick(d, roots...))
	}
	to.Imports = append(to.Imports, im)
}

func (d drawer) otherRoot(pattern string) string {
	return roots[(slices.Index(roots, pattern[:1])+1+d.IntN(len(roots)-1))%len(roots)]
}

func (d drawer) transform(src string) *transform {
	return &transform{src, renamed(src, d.otherRoot(src), wildcardCall, d.percent(50))}
}

func (d drawer) addMapping(e *estate, a *account) {
	m := mapping{From: d.busyPattern(e, a), Half: d.percent(8)}
	m.To = []string{d.transform(m.From).Dest}
	switch {
	case m.Half && d.percent(50):
		m.To = unique(append(m.To, d.transform(m.From).Dest))
	case strings.HasSuffix(m.From, "*") && d.percent(25):
		m.To = []string{d.otherRoot(m.From) + "." + pick(d, "{{partition(2,1)}}", "x")}
	}
	a.Mappings = append(a.Mappings, m)
}

func (d drawer) addStream(e *estate, a *account) {
	s := stream{Name: freeName(strings.ToUpper(a.ID[:1]), a.Streams, func(s stream) string { return s.Name })}
	subject := pick(d, d.busyPattern(e, a), d.busyPattern(e, a)[:2]+">")
	if !slices.ContainsFunc(a.Streams, func(other stream) bool {
		return coveredBy([]string{subject[:2] + ">"}, strings.Join(other.Subjects, ""))
	}) {
		s.Subjects = []string{subject}
	}
	if len(a.Streams) > 0 && (s.Subjects == nil || d.percent(35)) {
		if origin := pick(d, a.Streams...).Name; d.percent(40) {
			s.Mirror = &origin
		} else {
			s.Sources = []string{origin}
		}
	}
	for range d.IntN(3) {
		d.addSetting(&s)
	}
	for _, common := range []string{"allow_direct", "allow_msg_ttl"} {
		if d.percent(40) {
			s.Settings = append(s.Settings, common)
		}
	}
	if d.form != asPolicy && d.percent(10) {
		switch t := d.transform(subject); {
		case s.Sources != nil:
			s.SourceTransform = d.transform(pick(d, roots...) + ".>")
		case s.Mirror == nil && d.percent(40):
			s.Transform = t
		default:
			s.Republish = t
		}
	}
	a.Streams = append(a.Streams, s)
}

// addSetting adds a setting, unless the server would refuse it for this stream.
func (d drawer) addSetting(s *stream) {
	switch key := pick(d, sorted.Keys(streamSettings)...); {
	case key == "allow_msg_schedules" && len(s.origins()) > 0, key == "subject_delete_marker_ttl" && s.Mirror != nil:
	case key == "deny_purge" && slices.Contains(s.Settings, "allow_rollup_hdrs"):
	default:
		s.Settings = append(s.Settings, key)
	}
}
