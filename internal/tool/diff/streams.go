package diff

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// holds adds the subjects that a stream stores.
func (p *party) holds(subjects []subject.Pattern) {
	for _, pattern := range subjects {
		p.note(fact{kind: "stream", text: "holds " + string(pattern), extent: pattern, subjects: true})
	}
}

// stream adds the configuration of a stream that was read from a file.
func (s *Side) stream(of *inventory.Stream) {
	file := s.relative(of.At.File)
	byID := slice.Group(of.Accounts, (*inventory.Account).ID)
	for _, account := range sorted.Keys(byID) {
		id := identity{kind: "stream", name: of.Config.Name, account: account}
		s.described(id, of.Name+" (account "+byID[account][0].Label+")", file, of.Resource, of.Place).fromFile(of)
	}
	if len(of.Accounts) == 0 {
		s.described(identity{file: file, kind: "stream", name: of.Config.Name}, of.Name, of.Resource, of.Place).fromFile(of)
	}
}

// described returns a new party for one description of a stream or consumer.
func (s *Side) described(id identity, label string, where ...string) *party {
	id.namesake = s.addNamesake(fmt.Sprintf("%q", id), where...)
	return s.party(id, label)
}

func (p *party) fromFile(of *inventory.Stream) {
	p.holds(slice.Map(of.Config.Subjects, inventory.Pattern))
	p.setting("its account or domain", of.Place)
	p.streamSettings(of.Settings)
	if slices.ContainsFunc(of.UnknownFields, func(path string) bool { return of.Settings[path] == nil }) { // one is inside a known setting
		p.unknownKeys(of.Origin)
	}
}

// consumer adds a consumer that was read from a file.
func (s *Side) consumer(c inventory.Consumer) {
	name := c.Stream + "/" + c.Name
	p := s.described(identity{kind: "consumer", name: name, account: c.Place}, "consumer "+name, s.relative(c.File), c.Resource)
	for _, filter := range c.Filters {
		p.note(fact{kind: "consumer", text: strings.TrimSuffix("consumer "+c.Name+" of "+filter+" to "+c.Deliver, " to "), key: "to " + c.Deliver,
			extent: inventory.Pattern(filter)})
	}
	p.settings("consumer", jsmodel.Consumer, jsmodel.Consumer.Complete(c.Settings))
}

// streamSettings adds the facts for a stream's configuration, which has the server's JSON keys.
func (p *party) streamSettings(config map[string]any) {
	config = jsmodel.Effective(config)
	p.settings("stream", jsmodel.Stream, config)
	if config["discard_new_per_subject"] == true && !jsmodel.WriteOnce(config) {
		p.note(fact{kind: "stream", text: "takes a second message on a subject", key: "discard_new_per_subject", level: -1, usual: true})
	}
	p.setting("subject_transform", config["subject_transform"]) // without it, messages have other names, which other users can read
	p.route("republish", config["republish"], "src")
	p.route("mirror", config["mirror"], "filter_subject")
	sources, _ := config["sources"].([]any)
	for _, source := range sources {
		p.route("sources", source, "filter_subject")
	}
}

// settings adds the facts for a complete configuration, apart from the subjects and routes.
func (p *party) settings(kind string, table jsmodel.Settings, config map[string]any) {
	for _, s := range table {
		value := config[s.Key]
		f := fact{kind: kind, text: fmt.Sprint(s.Key, ": ", cmp.Or(value, "unset")), key: s.Key, usual: true}
		if start, ok := startOf(value); ok && s.Access == jsmodel.Closes {
			f.level = -start
		} else if s.On(value) {
			f.extent = token(f.text)
		}
		twoValues := s.Kind == jsmodel.Bool || len(s.Enum) == 2
		switch {
		case s.Access == jsmodel.Decides:
			p.setting(s.Key, value)
		case s.Access == jsmodel.Opens && s.On(value):
			p.note(f)
		case s.Access == jsmodel.Closes && !(twoValues && s.On(value)): // off covers every value, and no value covers another
			p.note(f)
		}
		if s.Refuses != "" && s.On(value) {
			p.note(fact{kind: kind, text: "refuses " + s.Refuses + " (" + s.Key + ")", key: s.Refuses, effect: closes, usual: true})
		}
	}
	for _, key := range sorted.Keys(config) {
		if table.Of(key).Kind == "" && config[key] != nil {
			p.setting(key, config[key])
		}
	}
}

// startOf ranks a sequence number or a time at which delivery starts.
func startOf(value any) (start int64, ok bool) {
	if at, err := time.Parse(time.RFC3339, fmt.Sprint(value)); err == nil {
		return int64(max(0, at.Sub(time.Unix(0, 0)))), true
	}
	return jsmodel.Number(value)
}

// route adds a way into or out of a stream. Removing it is no gain. Nor is a later start, or a narrower filter that renames alike.
func (p *party) route(name string, value any, filter string) {
	way, ok := value.(map[string]any)
	if !ok {
		return
	}
	unknown := slice.Filter(sorted.Keys(way), func(key string) bool { return strings.HasPrefix(key, "spec.") }) // of NACK; it may be a secret
	f := fact{kind: "stream", text: name + otherSettings(nil, way, strings.Join(unknown, " "))}
	rest := maps.Clone(way)
	destination, _ := way["dest"].(string)
	if subjects, ok := way[filter].(string); ok && !strings.ContainsAny(destination, "*>{$") {
		f.extent = inventory.Pattern(subjects)
		delete(rest, filter)
	} else if from, to, ok := swapsPrefix(subjects, destination); ok {
		f.extent = inventory.Pattern(subjects)
		rest[filter] = from
		rest["dest"] = to
	}
	begins := subject.Pattern("*") // with the first message, which covers a start of either kind
	for _, key := range []string{"opt_start_seq", "opt_start_time"} {
		if start, ok := startOf(way[key]); ok && begins == "*" {
			begins = subject.Pattern(key)
			f.level = -start
			delete(rest, key)
		}
	}
	f.extent = begins + "." + cmp.Or(f.extent, ">")
	if way["headers_only"] == true {
		f.level = -1
		delete(rest, "headers_only")
	}
	f.key = name + fingerprint(rest)
	p.note(f)
}

// swapsPrefix returns the tokens that a transform replaces and those that it puts there, if that is all that it does.
func swapsPrefix(source, destination string) (from, to []string, ok bool) {
	from = strings.Split(source, ".")
	to = strings.Split(destination, ".")
	for len(from) > 0 && len(to) > 0 && from[len(from)-1] == to[len(to)-1] {
		from = from[:len(from)-1]
		to = to[:len(to)-1]
	}
	return from, to, strings.HasSuffix(source, ">") && !strings.ContainsAny(source+destination, "*{")
}
