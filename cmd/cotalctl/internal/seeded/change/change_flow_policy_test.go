//go:build integration

package change

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file has the policies of TestChangeFlow as plain data.

type flowPolicy struct {
	Accounts []string
	Streams  []changeStore
	Services []flowService
	Exports  []flowExport
	Writers  bool // each account has a profile that publishes on all subjects, for which its outsider acts
}

// flowService is a program with a profile of its own.
type flowService struct {
	ID                 int // stays through every rename
	Name, Was, Account string
	Publish, Subscribe string
	Lines              []changeLine // consume lines, at most one for each stream
	Users              []string
}

// flowTopics are subjects that no stream stores.
var flowTopics = []string{"news.x", "news.y"}

// first returns the name of the service's consumers and inbox.
func (s flowService) first() string { return cmp.Or(s.Was, s.Name) }

func (s flowService) line(stream string) (changeLine, bool) {
	return changeFind(s.Lines, func(l changeLine) bool { return l.Store == stream })
}

func (s flowService) reads(stream, subject string) bool {
	l, ok := s.line(stream)
	return ok && changeMatches(subject, l.patterns()...)
}

func (s *flowService) dropLine(stream string) {
	s.Lines = slices.DeleteFunc(s.Lines, func(l changeLine) bool { return l.Store == stream })
}

func (p flowPolicy) service(id int) (flowService, bool) {
	return changeFind(p.Services, func(s flowService) bool { return s.ID == id })
}

func (p flowPolicy) yaml() string {
	text := "policy: shop\naccounts: [" + strings.Join(p.Accounts, ", ") + "]\nstreams:\n"
	for _, s := range p.Streams {
		text += "  " + s.yaml() + "\n"
	}
	if len(p.Exports) > 0 {
		text += "exports:\n"
	}
	for _, x := range p.Exports {
		text += "  - " + x.yaml() + "\n"
	}
	text += "profiles:\n"
	if p.Writers {
		for _, account := range p.Accounts {
			text += fmt.Sprintf("  writer_%s: {account: %[1]s, publish: [t.*, news.*]}\n", account)
		}
	}
	users := "users:\n"
	for _, s := range p.Services {
		m := changeMapping{}.add("was", s.Was).add("account", s.Account).add("publish", s.Publish).add("subscribe", s.Subscribe)
		var lines []string
		for _, l := range s.Lines {
			lines = append(lines, l.yaml())
		}
		if len(lines) > 0 {
			m = m.add("consume", "["+strings.Join(lines, ", ")+"]")
		}
		text += "  " + s.Name + ": " + m.String() + "\n"
		users += "  " + s.Name + ": [" + strings.Join(s.Users, ", ") + "]\n"
	}
	return text + users
}

// valid reports whether each line fits its stream, and no two lines share a subject of a work queue.
func (p flowPolicy) valid() bool {
	for _, stream := range p.Streams {
		var taken []string
		for _, s := range p.Services {
			l, ok := s.line(stream.Name)
			if !ok {
				continue
			}
			shared := stream.Settings["retention"] == "workqueue" && changeOverlap(taken, l.patterns())
			if shared || s.Account != stream.Account || len(flowWithout(l.Filters, stream.Subjects...)) > 0 {
				return false
			}
			taken = append(taken, l.patterns()...)
		}
	}
	return len(p.Streams) > 0 && len(p.Streams) < 6 && len(p.Services) > 1 && len(p.Services) < 6
}

func flowWithout(all []string, some ...string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(some, s) })
}
