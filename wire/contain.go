package wire

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Widening is one place where a child handle is not within its parent (§13.6 Attenuation chain).
type Widening struct {
	Path    string // the path in the child, such as "grants[0].commands[1].authz"
	Rule    string // the rule that was broken: link, space, window, sturdy, holder, endpoint, instanceId, command, mode, target, reads
	What    string // a description for people
	Witness string // a subject, record key or instant that the child admits and the parent does not; "" where the rule has none
}

// Widenings returns the places where a child handle exceeds its parent: first in its top-level fields, then in each command and read subtree. An
// empty result means child ⊆ parent. It does not check issuers, signatures, revocation or expiry; [Verifier] does.
func Widenings(parent, child *Handle) []Widening {
	out := envelope(parent, child)
	return append(out, GrantWidenings(child.Space, child.Holder, parent.Grants, child.Grants)...)
}

// GrantWidenings is [Widenings] for the grant entries alone. ceiling is a parent's grants, or an issuer's scope (§13.10). Unlike a
// handle, a scope may name a domain such as "com.acme.>" as its endpoint, and the authz "any".
//
// It compares subjects. Each command of the child becomes the subject that it compiles to, with a fixed caller. Each command of the
// ceiling becomes patterns for its own subject and for everything that §13.6 counts as narrower. The child is within the ceiling if these
// patterns cover all of its subjects.
func GrantWidenings(space string, holder Holder, ceiling, grants []HandleGrant) []Widening {
	s := subjects{space, holder}
	var out []Widening
	for i, g := range grants {
		at := fmt.Sprintf("grants[%d]", i)
		have := s.closure(ceiling, g.Endpoint)
		for j, c := range g.Commands {
			if witness, outside := subject.WitnessOutside(s.request(g, c), have); outside {
				w := diagnose(ceiling, g, c, at, j)
				w.Witness = witness
				out = append(out, w)
			}
		}
		out = append(out, s.reads(ceiling, g, at)...)
	}
	return out
}

// subjects builds subject patterns for one space and one caller.
type subjects struct {
	space  string
	caller Holder
}

// request returns the subject of a command. A command without a target uses the self form. Its contract may make it untargeted instead, but
// that is the same for parent and child.
func (s subjects) request(g HandleGrant, c HandleCommand) subject.Pattern {
	rail := "one." + endpointToken(g.Endpoint)
	if g.Instance != "" {
		rail = "inst." + endpointToken(g.Endpoint) + "." + g.Instance
	}
	return s.pattern(rail, c.Name, target(c))
}

func (s subjects) pattern(rail, command, target string) subject.Pattern {
	return subject.Pattern(strings.Join([]string{root, s.space, "ep", rail, command, target,
		s.caller.Owner, s.caller.Actor, s.caller.LifecycleUID, "*"}, "."))
}

// target returns a subject's target tokens for one of the three legal target shapes, or for the mode any, which only a ceiling may name.
func target(c HandleCommand) string {
	switch {
	case c.Authz == "any":
		return "any.*"
	case c.TargetOwner == "":
		return "self"
	case c.TargetActor != "":
		return "handle." + c.TargetOwner + "." + c.TargetActor + "." + c.TargetLifecycleUID
	}
	return string(c.Mode()) + "." + c.TargetOwner
}

// closure returns patterns for what a ceiling grants on one endpoint, including everything that §13.6 counts as narrower.
//   - An entry applies if it names the endpoint, or a domain that contains it.
//   - An entry without an instanceId covers every instance.
//   - The mode any covers owner and self, for every owner. No other mode covers another. self is ordered below owner, but it would
//     drop the pinned targetOwner, and a later link could then give self to a holder with a different owner.
//   - Target components are literal: equal, or newly pinned under any.
func (s subjects) closure(ceiling []HandleGrant, endpoint string) []subject.Pattern {
	var out []subject.Pattern
	for _, g := range ceiling {
		if !within(endpoint, g.Endpoint) {
			continue
		}
		token := endpointToken(endpoint)
		rails := []string{"inst." + token + "." + g.Instance}
		if g.Instance == "" {
			rails = []string{"one." + token, "inst." + token + ".*"}
		}
		for _, c := range g.Commands {
			targets := []string{target(c)}
			if c.Authz == "any" {
				targets = append(targets, "owner.*", "self")
			}
			for _, rail := range rails {
				for _, t := range targets {
					out = append(out, s.pattern(rail, c.Name, t))
				}
			}
		}
	}
	return out
}

// within reports whether endpoint equals ceiling, or lies in it if ceiling is a domain such as "com.acme.>".
func within(endpoint, ceiling string) bool {
	return subject.Covers(subject.Pattern(ceiling), subject.Pattern(endpoint))
}

// reads compares subtrees entry by entry: a subtree is granted only for the endpoint of its entry, not for every endpoint.
func (s subjects) reads(ceiling []HandleGrant, g HandleGrant, at string) []Widening {
	var have []subject.Pattern
	for _, p := range ceiling {
		if within(g.Endpoint, p.Endpoint) && (p.Instance == "" || p.Instance == g.Instance) {
			for _, r := range p.Reads {
				have = append(have, s.readPatterns(g.Endpoint, r)...)
			}
		}
	}
	var out []Widening
	for i, r := range g.Reads {
		for _, p := range s.readPatterns(g.Endpoint, r) {
			if witness, outside := subject.WitnessOutside(p, have); outside {
				if key, ok := strings.CutPrefix(witness, recordPrefix); ok {
					witness = "record " + key
				}
				out = append(out, Widening{Path: fmt.Sprintf("%s.reads[%d]", at, i), Rule: "reads", Witness: witness,
					What: fmt.Sprintf("subtree %s is not within a subtree of %s that the parent may read", r, g.Endpoint)})
				break
			}
		}
	}
	return out
}

// recordPrefix is a placeholder for the bucket before a record key, because only the contract knows the bucket's name.
const recordPrefix = "records."

func (s subjects) readPatterns(endpoint, subtree string) []subject.Pattern {
	prefix, tails := recordPrefix, subtreePatterns(subtree)
	if topic, ok := eventTopic(subtree); ok {
		prefix = strings.Join([]string{root, s.space, "epe", endpointToken(endpoint), "*.*", eventRoot, ""}, ".")
		tails = subtreePatterns(topic)
	}
	out := make([]subject.Pattern, len(tails))
	for i, t := range tails {
		out[i] = subject.Pattern(prefix + t)
	}
	return out
}

// diagnose explains why the ceiling does not cover a command. It filters the ceiling's entries by one field at a time, and names the
// first field that leaves no entry.
func diagnose(ceiling []HandleGrant, g HandleGrant, c HandleCommand, at string, j int) Widening {
	command := fmt.Sprintf("%s.commands[%d]", at, j)
	entries := slices.DeleteFunc(slices.Clone(ceiling), func(p HandleGrant) bool { return !within(g.Endpoint, p.Endpoint) })
	if len(entries) == 0 {
		return Widening{Path: at + ".endpoint", Rule: "endpoint", What: fmt.Sprintf("endpoint %s is not granted", g.Endpoint)}
	}
	entries = slices.DeleteFunc(entries, func(p HandleGrant) bool { return p.Instance != "" && p.Instance != g.Instance })
	switch {
	case len(entries) == 0 && g.Instance == "":
		return Widening{Path: at, Rule: "instanceId", What: fmt.Sprintf("the parent grants only one instance of %s, but this grants all", g.Endpoint)}
	case len(entries) == 0:
		return Widening{Path: at + ".instanceId", Rule: "instanceId", What: fmt.Sprintf("instance %s of %s is not granted", g.Instance, g.Endpoint)}
	}
	var same []HandleCommand
	for _, e := range entries {
		for _, p := range e.Commands {
			if p.Name == c.Name {
				same = append(same, p)
			}
		}
	}
	if len(same) == 0 {
		return Widening{Path: command + ".name", Rule: "command", What: fmt.Sprintf("command %s of %s is not granted", c.Name, g.Endpoint)}
	}
	if i := slices.IndexFunc(same, func(p HandleCommand) bool { return p.Mode() == c.Mode() }); i >= 0 {
		return Widening{Path: command + ".targetOwner", Rule: "target", What: fmt.Sprintf("target %s of %s differs from the parent's target %s",
			target(c), c.Name, target(same[i]))}
	}
	if c.Mode() == ModeNone {
		return Widening{Path: command, Rule: "target",
			What: fmt.Sprintf("the parent grants only the target %s of %s, but this names no target", target(same[0]), c.Name)}
	}
	path := command
	if c.Authz != "" {
		path += ".authz"
	}
	return Widening{Path: path, Rule: "mode", What: fmt.Sprintf("mode %s of %s differs from the parent's mode %s", c.Mode(), c.Name, same[0].Mode())}
}

// envelope compares all fields except the grants.
func envelope(parent, child *Handle) []Widening {
	var out []Widening
	add := func(path, rule, witness, format string, args ...any) {
		out = append(out, Widening{Path: path, Rule: rule, Witness: witness, What: fmt.Sprintf(format, args...)})
	}
	switch {
	case child.ParentDigest == "":
		add("", "link", "", "parentDigest is missing; it must be %s", parent.Digest)
	case child.ParentDigest != parent.Digest:
		add("parentDigest", "link", "", "parentDigest names another parent: it is %s, but must be %s", child.ParentDigest, parent.Digest)
	}
	if child.Space != parent.Space {
		add("space", "space", "", "is bound to %s, but the parent is bound to %s", child.Space, parent.Space)
	}
	if child.Holder.LifecycleUID == parent.Holder.LifecycleUID && child.Holder.Principal != parent.Holder.Principal {
		add("holder.lifecycleUid", "holder", "", "lifecycle %s belongs to %s; two principals cannot share a lifecycle UID",
			child.Holder.LifecycleUID, parent.Holder.Principal)
	}
	if child.Start() < parent.Start() {
		path := "iat"
		if child.NotBefore > child.IssuedAt {
			path = "nbf"
		}
		add(path, "window", "at "+decimal(child.Start())+" ms", "is valid from %d, but the parent only from %d", child.Start(), parent.Start())
	}
	if child.Expires > parent.Expires {
		add("exp", "window", "at "+decimal(max(child.Start(), parent.Expires))+" ms", "is valid until %d, but the parent only until %d",
			child.Expires, parent.Expires)
	}
	if child.Sturdy && !parent.Sturdy {
		add("sturdy", "sturdy", "", "is sturdy, but its parent is live and does not survive a restart")
	}
	return out
}

// endpointToken is an endpoint's name as one token (§13.2).
func endpointToken(name string) string { return strings.ReplaceAll(name, ".", "_") }
