package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// setting is a VARZ value that should be the same on every server. A difference is a failure if fails is set, and a note otherwise.
type setting struct {
	name  string
	value func(m *member) string // "" is not compared
	fails bool
	hint  string
}

func (j *judging) settings() []setting {
	js := func(read func(*JetStream) string) func(*member) string {
		return func(m *member) string {
			if m.varz.JetStream == nil {
				return ""
			}
			return read(m.varz.JetStream)
		}
	}
	return []setting{
		{"JetStream domain", js(func(s *JetStream) string { return "domain " + orNone(s.Domain) }), true,
			"set one domain in the jetstream block of every server: requests and acknowledgements name it"},
		{"max_payload", func(m *member) string { return fmt.Sprint(m.varz.MaxPayload) }, false,
			"what a client may send depends on the server that it reaches"},
		{"auth_timeout", func(m *member) string { return m.varz.AuthTimeout.String() }, false,
			"a slow login passes on one server and fails on another; servers with TLS have a longer default"},
		{"JetStream limits", js(func(s *JetStream) string {
			return fmt.Sprintf("%d consumers, %d ack pending, %s duplicates, %d HA assets",
				s.MostConsumers, s.MostAckPending, s.MostDuplicates, s.MostHAAssets)
		}), false, "whether a request is refused depends on which server is the leader"},
		{"JetStream strict", js(func(s *JetStream) string { return fmt.Sprintf("strict %t", s.Strict) }), false,
			"a request with an unknown field is refused on one server and accepted on another"},
		{digestSetting, func(m *member) string { return m.varz.shortDigest() }, j.expect.EqualConfig, j.digestHint()},
	}
}

const digestSetting = "config_digest"

// shortDigest abbreviates the digest of the configuration file.
func (v *Varz) shortDigest() string {
	text := strings.TrimPrefix(v.Digest, "sha256:")
	return text[:min(12, len(text))]
}

func (j *judging) digestHint() string {
	if j.expect.EqualConfig {
		return "give this server the configuration file of the others and reload it"
	}
	return "the digest covers every value of the file, a server's own name, addresses and paths included; " +
		"pass --equal-config where files are meant to be equal"
}

// judgeAgreement (D020) compares settings that should be the same on every server.
func judgeAgreement(j *judging) []Result {
	if len(j.serving()) < 2 {
		return nil
	}
	const want = "the same on every server"
	out := j.perServing(want, func(m *member) (string, Status, string) { // only reports servers that cannot be compared
		if j.expect.EqualConfig && m.varz.Digest == "" {
			return "it runs without a configuration file", Skip, "start it with a configuration file, or leave out --equal-config"
		}
		return "", "", ""
	})
	usable := j.usable()
	agreed := []string{}
	for _, s := range j.settings() {
		comparable := slices.DeleteFunc(slices.Clone(usable), func(m *member) bool { return s.value(m) == "" || s.fails && j.behindLeaf(m) })
		groups := groupByValue(comparable, s.value)
		switch {
		case len(comparable) < 2:
		case len(groups) == 1:
			agreed = append(agreed, s.name)
		case !s.fails:
			out = append(out, Result{Status: Pass, Object: "setting " + s.name, Got: differing(groups), Want: want, Hint: s.hint})
		default:
			out = append(out, s.odd(groups, want)...)
		}
	}
	if len(agreed) > 0 {
		out = append(out, Result{Status: Pass, Got: "equal: " + strings.Join(agreed, ", "), Want: want})
	}
	return out
}

// odd returns a failure for each server that differs from the most common value, sorted by name.
func (s setting) odd(groups []valueGroup, want string) []Result {
	var out []Result
	for _, g := range groups[1:] {
		for _, m := range g.members {
			out = append(out, Result{Status: Fail, Server: &m.Name, Object: "setting " + s.name, Want: want,
				Got: fmt.Sprintf("%s here, %s on %s", g.value, groups[0].value, memberNames(groups[0].members)), Hint: s.hint})
		}
	}
	slices.SortStableFunc(out, func(a, b Result) int { return cmp.Compare(*a.Server, *b.Server) })
	return out
}

// behindLeaf reports whether m is reachable only through leaf node connections. Such a server may have its own JetStream domain.
func (j *judging) behindLeaf(m *member) bool { return j.view.linked && !j.view.core()[m.ID] }
