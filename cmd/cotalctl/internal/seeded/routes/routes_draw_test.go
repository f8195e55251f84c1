//go:build integration

package routes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/matrix"
)

// routedPolicy is a generated policy whose stores move messages. It has the accounts main and other.
type routedPolicy struct {
	stores   []routedStore
	export   string // from main to other, or ""
	profiles []routedProfile
}

type routedStore struct {
	name, account        string
	bucket               bool
	entrance             string // the prefix on which clients publish to it, or ""
	captures             string // republished subjects, or ""
	origin               string // the stream that it copies, or ""
	mirror               bool
	transform, republish drawnRoute
	headersOnly          bool
}

type drawnRoute struct{ src, dest string }

// routedProfile has one line, and the user NAME.u.
type routedProfile struct {
	name, account, op, store, subjects, deny string
}

func (s routedStore) stream() string {
	if s.bucket {
		return "KV_" + s.name
	}
	return s.name
}

func (s routedStore) subjects() (out []string) {
	if s.entrance != "" {
		out = append(out, s.entrance+".>")
	}
	if s.captures != "" {
		out = append(out, s.captures)
	}
	return out
}

// marks returns the subjects on which the test publishes to the store.
func (s routedStore) marks() []string {
	if s.entrance == "" {
		return nil
	}
	return []string{s.entrance + ".a", s.entrance + ".a.b", s.entrance + ".b.a"}
}

func (s routedStore) String() string {
	text := "account: " + s.account
	if !s.bucket && s.subjects() != nil {
		text += ", subjects: [" + strings.Join(s.subjects(), ", ") + "]"
	}
	if s.mirror {
		text += ", mirror: " + s.origin
	} else if s.origin != "" {
		text += ", sources: [" + s.origin + "]"
	}
	if s.transform.src != "" {
		text += fmt.Sprintf(", subject_transform: {src: %q, dest: %q}", s.transform.src, s.transform.dest)
	}
	if s.republish.src != "" {
		text += fmt.Sprintf(", republish: {src: %q, dest: %q, headers_only: %t}", s.republish.src, s.republish.dest, s.headersOnly)
	}
	return fmt.Sprintf("  %s: {%s},\n", s.name, text)
}

func (p routedProfile) String() string {
	value := p.subjects
	switch p.op {
	case "admin":
		value = "true"
	case "kv":
		value = "{bucket: " + p.store + ", do: write}"
	case "read", "consume":
		value = fmt.Sprintf("{stream: %s, filter: %q}", p.store, p.subjects)
		if p.subjects == "" {
			value = p.store
		}
	}
	if p.deny != "" {
		value += ", deny: " + p.deny
	}
	return fmt.Sprintf("  %s: {account: %s, %s: %s}\n", p.name, p.account, p.op, value)
}

func (p routedPolicy) String() string {
	var streams, buckets, profiles string
	var users []string
	for _, s := range p.stores {
		if s.bucket {
			buckets += s.String()
		} else {
			streams += s.String()
		}
	}
	for _, profile := range p.profiles {
		profiles += profile.String()
		users = append(users, profile.name+": [u]")
	}
	text := "policy: shop\naccounts: [main, other]\n"
	if p.export != "" {
		text += "exports: [{stream: " + p.export + ", from: main, to: [other]}]\n"
	}
	return text + fmt.Sprintf("streams: {\n%s}\nbuckets: {\n%s}\nprofiles:\n%susers: {%s}\n", streams, buckets, profiles, strings.Join(users, ", "))
}

func (p routedPolicy) loads() bool {
	_, err := matrix.ParsePolicy("policy.yaml", []byte(p.String()))
	return err == nil
}

// with returns the policy with only these profiles.
func (p routedPolicy) with(profiles ...routedProfile) routedPolicy {
	p.profiles = profiles
	return p
}

// withValid returns the policy with those of the profiles that the loader accepts.
func (p routedPolicy) withValid(profiles []routedProfile) routedPolicy {
	p.profiles = nil
	for _, profile := range profiles {
		if next := p.with(append(slices.Clone(p.profiles), profile)...); next.loads() {
			p = next
		}
	}
	return p
}

var routedAdmins = []routedProfile{{name: "main", account: "main", op: "admin"}, {name: "other", account: "other", op: "admin"}}

type routeDice struct{ *rand.Rand }

func (d routeDice) of(values ...string) string { return values[d.IntN(len(values))] }

func (d routeDice) pattern(prefixes ...string) string {
	return d.of(prefixes...) + d.of(".>", ".>", ".>", ".>", ".a.>", ".*.>", ".*.*", ".*.a", ".*")
}

func (d routeDice) route(from []string, to string) drawnRoute {
	src := d.of(d.pattern(from...), d.pattern(from...), d.pattern(from...), d.of(">", "*.a.>", "*.*.*"))
	dest := to + d.of("", "", "", ".a")
	for _, star := range d.Perm(strings.Count(src, "*")) {
		form := d.of(".{{wildcard(N)}}", ".{{wildcard(N)}}", ".$N", ".{{partition(2,N)}}", ".{{ Partition(2, N) }}.{{wildcard(N)}}", ".b")
		dest += strings.ReplaceAll(form, "N", fmt.Sprint(star+1))
	}
	if strings.HasSuffix(src, ">") {
		dest += ".>"
	}
	return drawnRoute{src, dest}
}

// policy draws until the loader accepts the stores.
func (d routeDice) policy() routedPolicy {
	for {
		if p := d.candidate(); p.with(routedAdmins...).loads() {
			return p.withValid(p.profiles)
		}
	}
}

func (d routeDice) candidate() (p routedPolicy) {
	held := map[string][]string{} // the prefixes of each store's subjects
	var feeds []string            // the prefixes on which stores republish
	receiver := func(account, op, store, subjects string) {
		name := fmt.Sprint(op, len(p.profiles))
		p.profiles = append(p.profiles, routedProfile{name: name, account: account, op: op, store: store, subjects: subjects})
	}
	for i := range 2 + d.IntN(3) {
		s := routedStore{name: fmt.Sprint("S", i), account: "main"}
		kind := d.of("stream", "stream", "bucket")
		if i > 0 {
			kind = d.of(kind, "capture", "capture", "import", "source", "source and stream", "mirror")
		}
		var prefixes []string
		switch kind {
		case "bucket":
			s.bucket = true
			s.entrance = "$KV." + s.name
			p.profiles = append(p.profiles, routedProfile{name: "to-s" + s.name[1:], account: "main", op: "kv", store: s.name})
		case "capture", "import":
			prefixes = []string{d.of(feeds...)}
			s.captures = d.pattern(prefixes...)
			if kind == "import" {
				s.account = "other"
				p.export = d.pattern(prefixes...)
				receiver("other", "subscribe", "", d.pattern(prefixes...))
			}
		case "source", "source and stream", "mirror":
			origin := p.stores[d.IntN(i)]
			s.origin = origin.name
			s.account = origin.account
			s.mirror = kind == "mirror"
			prefixes = slices.Clone(held[origin.name])
		}
		if strings.HasSuffix(kind, "stream") && s.account == "main" {
			s.entrance = fmt.Sprint("in", i)
			p.profiles = append(p.profiles, routedProfile{name: "to-s" + s.name[1:], account: "main", op: "publish", subjects: s.entrance + ".>"})
		}
		if s.entrance != "" {
			prefixes = append(prefixes, s.entrance)
		}
		if !s.bucket && !s.mirror && d.IntN(2) == 0 {
			to := d.of(fmt.Sprint("kept", i), fmt.Sprint("kept", i), d.of(prefixes...))
			s.transform = d.route(prefixes, to)
			prefixes = append(prefixes, to)
		}
		if i == 0 || d.IntN(2) == 0 {
			to := d.of(fmt.Sprint("feed", i), fmt.Sprint("feed", i), fmt.Sprint(d.of("feed", "in", "kept"), d.IntN(3)))
			s.republish = d.route(prefixes, to)
			s.headersOnly = d.IntN(4) == 0
			feeds = append(feeds, to)
			receiver(s.account, "subscribe", "", d.pattern(to))
		}
		if !s.bucket {
			receiver(s.account, "read", s.name, d.of("", d.pattern(prefixes...), d.pattern(prefixes...)))
			receiver(s.account, "consume", s.name, d.pattern(prefixes...))
		}
		held[s.name] = prefixes
		p.stores = append(p.stores, s)
	}
	return p
}

// earlier returns the policy without one of its routes or links, if the loader accepts any such policy.
func (d routeDice) earlier(p routedPolicy) (routedPolicy, bool) {
	for range 30 {
		old := p
		old.stores = slices.Clone(p.stores)
		switch s := &old.stores[d.IntN(len(p.stores))]; d.IntN(8) {
		case 0, 1:
			s.republish = drawnRoute{}
		case 2, 3:
			s.transform = drawnRoute{}
		case 4:
			old.export = ""
		case 5:
			s.captures = strings.Replace(s.captures, ".>", ".b.>", 1)
		case 6:
			if s.entrance != "" {
				s.origin = ""
			}
		case 7: // removing a transform can also let messages through
			if s.transform.src == "" && s.entrance != "" {
				s.transform = drawnRoute{s.entrance + ".a.>", "hidden.>"}
			}
		}
		if old.String() != p.String() && old.with(routedAdmins...).loads() {
			return old.withValid(p.profiles), true
		}
	}
	return p, false
}
