package natsconf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
)

// Refusal is one reason for which the server does not read the configuration, or does not start with it.
type Refusal struct {
	*Node         // the value at fault; the root if there is no single one
	Reason string // the server's words, without secrets
	// relation is set if the reason is about several values or a missing one. Leaving out a wrong or unknown value can cause it.
	relation bool
	vague    bool // the server names only the block around the wrong value
}

// maxRounds bounds how often the server reads one configuration.
const maxRounds = 64

// Refusals asks the server's option reader, and then runs the checks of the server's start. The result is sorted by position.
func (c *Config) Refusals() []Refusal {
	index := c.index()
	opts, wrong, relations := c.options(index)
	out := append(wrong, c.duplicateUsers()...)
	if len(out) == 0 && opts != nil && c.complete() {
		if out = firstStage(relations); len(out) == 0 {
			if err := c.start(opts); err != nil {
				out = []Refusal{c.refusal(err.Error(), &writer{}, index)}
			}
		}
	}
	slices.SortFunc(out, func(a, b Refusal) int { return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Reason, b.Reason)) })
	return slices.CompactFunc(out, func(a, b Refusal) bool { return a.At == b.At && a.Reason == b.Reason })
}

// options runs the server's option reader. It ranges over maps and often stops at the first wrong value of a block, so one pass gives a
// random part of the errors. Wrong values are therefore left out and the rest is read again, until no more are found. opts is nil if that
// takes too long.
func (c *Config) options(index map[string][]*Node) (opts *server.Options, wrong, relations []Refusal) {
	e := c.offline()
	for round, read := 0, 0; round < maxRounds && read < 2*MaxBytes; round++ {
		w := &writer{edits: e, written: map[*Node]bool{}}
		w.children(c.Root)
		opts, relations, read = &server.Options{}, nil, read+w.Len()
		var found []Refusal
		for _, said := range readOptions(opts, w.String()) {
			if r := c.refusal(said, w, index); r.relation {
				relations = append(relations, r)
			} else {
				found = append(found, r)
			}
		}
		if len(found) == 0 {
			break
		}
		for _, r := range innermost(found) {
			if r.vague { // the server reads a block in map order and stopped here, so drop the block's other errors
				wrong = slices.DeleteFunc(wrong, func(other Refusal) bool { return other.within(r.Node) })
			}
			if e[r.Node], opts = nil, nil; !isDefinition(r) {
				wrong = append(wrong, r)
			}
		}
	}
	return opts, slices.DeleteFunc(innermost(wrong), fromUnknown), relations
}

// readOptions returns the errors of the server's option reader, without its warnings.
func readOptions(o *server.Options, text string) (said []string) {
	err := o.ProcessConfigString(text)
	if list, ok := err.(interface{ Errors() []error }); ok {
		for _, e := range list.Errors() {
			said = append(said, fmt.Sprint(e))
		}
	} else if err != nil {
		said = []string{"a value cannot be parsed"} // the parser's own words quote the text
	}
	return said
}

// KnownKey reports whether the server reads a key at the top level.
func KnownKey(key string) bool {
	return slices.Contains(newerKeys, strings.ToLower(key)) ||
		!slices.ContainsFunc(readOptions(&server.Options{}, quoteKey(key)+": 1"), unknownField.MatchString)
}

// isDefinition reports whether an error is about the definition of a variable, which the rewritten text no longer uses.
func isDefinition(r Refusal) bool {
	return r.Used && unknownField.MatchString(r.Reason) && r.Parent.Name != "tls"
}

// fromUnknown reports whether an error may come from the stand-in of an unset variable.
func fromUnknown(r Refusal) bool {
	suspects := r.Items()
	if r.vague || r.IsBlock() && r.Parent.Parent != nil {
		suspects = slices.Collect(r.All())
	}
	return !unknownField.MatchString(r.Reason) && slices.ContainsFunc(suspects, (*Node).Unknown)
}

// innermost drops the errors about a block or list that holds a wrong value: that value, or its removal, may have caused them.
func innermost(wrong []Refusal) []Refusal {
	outer := map[*Node]bool{}
	for _, r := range wrong {
		for n := r.Parent; n != nil; n = n.Parent {
			outer[n] = true
		}
	}
	return slices.DeleteFunc(wrong, func(r Refusal) bool { return outer[r.Node] })
}

// firstStage drops the errors about exports and imports if there are others: the server checks those only until it has met an error.
func firstStage(all []Refusal) []Refusal {
	if early := slices.DeleteFunc(slices.Clone(all), func(r Refusal) bool { return lateReason.MatchString(r.Reason) }); len(early) > 0 {
		return early
	}
	return all
}

// duplicateUsers finds every repeated user. The server reports a random one, at the position of its list.
func (c *Config) duplicateUsers() (out []Refusal) {
	seen := map[string]bool{}
	for _, u := range c.Users() {
		if seen[u.ID.Text()] {
			out = append(out, Refusal{Node: u.ID, Reason: fmt.Sprintf("Duplicate %s %q detected", u.ID.Name, c.Hide(u.ID.Text()))})
		}
		seen[u.ID.Text()] = true
	}
	return out
}

// complete reports whether every value that another one may depend on is known.
func (c *Config) complete() bool {
	for n := range c.Root.All() {
		if n.Unset && !c.isVariable(n) && !slices.Contains(neutralKeys, n.Name) {
			return false
		}
	}
	return !slices.ContainsFunc(c.Operators(), func(op Operator) bool { return op.Missing })
}
