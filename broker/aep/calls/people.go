package calls

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// The kinds of webhook.
const (
	Slack = "slack" // posts JSON with a "text" field, which Slack, Mattermost, Rocket.Chat and Google Chat accept
	Ntfy  = "ntfy"  // posts plain text to the URL of a topic
)

const maxPeople = 100

// Person is the recipient of notifications.
type Person struct {
	Name    string   // appears in attention.routed and in the log
	Kind    string   // Slack or Ntfy
	Parties []string // the parties whose requests go to this person; empty for all

	url *url.URL // must be kept secret
}

func (p Person) String() string { return p.Name }

func (p Person) isFor(party string) bool {
	return len(p.Parties) == 0 || slices.Contains(p.Parties, party)
}

// ParsePeople reads a file with one "NAME KIND URL [PARTY…]" on each line, in the order in which people are notified. Its errors quote nothing,
// because any word may be a misplaced secret.
func ParsePeople(file string, text []byte) (people []Person, err error) {
	name := regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,47}$`)
	var errs []error
	for i, line := range strings.Split(string(text), "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		bad := func(what string) { errs = append(errs, fmt.Errorf("%s:%d: %s", file, i+1, what)) }
		if len(words) < 3 {
			bad("a line must be NAME KIND URL [PARTY…]")
			continue
		}
		p := Person{Name: words[0], Kind: words[1], Parties: words[3:]}
		p.url, err = url.Parse(words[2])
		switch {
		case slices.ContainsFunc(append([]string{p.Name}, p.Parties...), func(w string) bool { return !name.MatchString(w) }):
			bad("a name or a party must be 1 to 48 characters from a-z 0-9 _ -")
		case p.Kind != Slack && p.Kind != Ntfy:
			bad("the kind must be slack or ntfy")
		case err != nil || p.url.Host == "" || p.url.Scheme != "https" && p.url.Scheme != "http":
			bad("the URL must begin with https:// or http://")
		case slices.ContainsFunc(people, func(o Person) bool { return o.Name == p.Name }):
			bad("an earlier line has this name")
		}
		people = append(people, p)
	}
	if len(errs) == 0 && (len(people) == 0 || len(people) > maxPeople) {
		errs = append(errs, fmt.Errorf("%s must list 1 to %d people, not %d", file, maxPeople, len(people)))
	}
	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	return people, nil
}
