//go:build integration

package change

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// This file is the model of the change test: what docs/reference/policy-keys.md lets a user do. It uses no code of cotalctl.

// changeSubjects are all subjects on which the test publishes.
var changeSubjects = func() (subjects []string) {
	for _, root := range []string{"a", "b", "c", "$KV.k", "$KV.l"} {
		for _, tail := range []string{"x.x", "x.y", "y.x", "y.y", "x.y.x"} {
			subjects = append(subjects, root+"."+tail)
		}
	}
	return subjects
}()

func changeMatches(subject string, patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return server.SubjectMatchesFilter(subject, pattern) })
}

// changeSubjectsIn returns the test's subjects that match one of the patterns.
func changeSubjectsIn(patterns ...string) []string {
	return slices.DeleteFunc(slices.Clone(changeSubjects), func(subject string) bool { return !changeMatches(subject, patterns...) })
}

// changePlaceholders returns the parameter names in a text, in their order.
func changePlaceholders(text string) (names []string) {
	for _, part := range strings.Split(text, "{")[1:] {
		name, _, _ := strings.Cut(part, "}")
		names = append(names, name)
	}
	return names
}

func (l changeLine) stream() string {
	if strings.HasPrefix(l.Op, "kv") {
		return "KV_" + l.Store
	}
	return l.Store
}

// patterns returns the subjects that a line covers, with placeholders.
func (l changeLine) patterns() []string {
	prefix := ""
	if strings.HasPrefix(l.Op, "kv") {
		prefix = "$KV." + l.Store + "."
	}
	if len(l.Filters) == 0 {
		return []string{prefix + ">"}
	}
	var out []string
	for _, filter := range l.Filters {
		out = append(out, prefix+filter)
	}
	return out
}

func (l changeLine) reads() bool { return l.Op == "consume" || l.Op == "read" || l.Op == "kv read" }

// provided reports whether apply creates the consumer of a consume line.
func (l changeLine) provided() bool { return l.Op == "consume" && (l.NoCreate || len(l.Filters) > 1) }

// consumer returns the name of a consume line's consumer, with placeholders.
func (l changeLine) consumer(profile string) string {
	if l.Consumer != "" {
		return l.Consumer
	}
	for _, name := range changePlaceholders(strings.Join(l.Filters, " ")) {
		profile += "__{" + name + "}"
	}
	return profile
}

// values reads a user's tokens as the kinds of the profile's parameters require.
func (f changeProfile) values(given changeValues) changeValues {
	out := changeValues{}
	for name, tokens := range given {
		switch f.Params[name] {
		case "token":
			out[name] = tokens[:1]
		case "list":
			out[name] = tokens
		case "dotted":
			out[name] = []string{strings.Join(tokens, ".")}
		}
	}
	return out
}

// usedParams returns the parameters that a line or the inbox uses. A minted credential need not carry the values of the others.
func (f changeProfile) usedParams() []string {
	text := f.inboxPattern()
	for _, l := range f.Lines {
		text += l.yaml()
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(f.Params)), func(name string) bool { return !strings.Contains(text, "{"+name+"}") })
}

func (f changeProfile) inboxPattern() string {
	if f.Inbox == "shared" {
		return "_INBOX"
	}
	private := "_INBOX_" + f.Name
	for _, name := range slices.Sorted(maps.Keys(f.Params)) {
		if f.Params[name] == "token" {
			private += ".{" + name + "}"
		}
	}
	return cmp.Or(f.Inbox, private)
}

// changeRights is a profile with the values of one user. The zero value may do nothing.
type changeRights struct {
	profile changeProfile
	values  changeValues
}

func (f changeProfile) rights(given changeValues) changeRights {
	return changeRights{f, f.values(given)}
}

// anyHolder returns what all possible users of the profile may do together.
func (f changeProfile) anyHolder() changeRights {
	all := []string{"x", "y", "x.y"}
	return changeRights{f, changeValues{"u": all, "v": all}}
}

// expand fills in the placeholders. A text with a parameter that has no value gives nothing.
func (r changeRights) expand(texts ...string) (out []string) {
	for _, text := range texts {
		names := changePlaceholders(text)
		if len(names) == 0 {
			out = append(out, text)
			continue
		}
		for _, value := range r.values[names[0]] {
			out = append(out, r.expand(strings.ReplaceAll(text, "{"+names[0]+"}", value))...)
		}
	}
	return out
}

func (r changeRights) grants(subject string, fits func(changeLine) bool) bool {
	return r.profile.Admin || slices.ContainsFunc(r.profile.Lines, func(l changeLine) bool {
		return fits(l) && changeMatches(subject, r.expand(l.patterns()...)...)
	})
}

func (r changeRights) mayPublish(subject string) bool {
	return r.grants(subject, func(l changeLine) bool { return l.Op == "publish" || l.Op == "kv write" })
}

func (r changeRights) maySubscribe(subject string) bool {
	return r.grants(subject, func(l changeLine) bool { return l.Op == "subscribe" })
}

// mayReceive reports whether the user may see a message of a stream. A user who may subscribe to the subject learns nothing new from it.
func (r changeRights) mayReceive(stream, subject string) bool {
	return r.grants(subject, func(l changeLine) bool { return l.Op == "subscribe" || l.reads() && l.stream() == stream })
}

// mayReplay reports whether the user may get single messages and create consumers under any name.
func (r changeRights) mayReplay(stream, subject string) bool {
	return r.grants(subject, func(l changeLine) bool { return l.reads() && l.Op != "consume" && l.stream() == stream })
}

// consumes returns the line that gives the user a consumer.
func (r changeRights) consumes(stream, consumer string) (changeLine, bool) {
	return changeFind(r.profile.Lines, func(l changeLine) bool {
		return l.Op == "consume" && l.Store == stream && slices.Contains(r.expand(l.consumer(r.profile.Name)), consumer)
	})
}

// inbox returns the user's inbox prefix, or "" if a value is missing.
func (r changeRights) inbox() string { return strings.Join(r.expand(r.profile.inboxPattern()), "") }
