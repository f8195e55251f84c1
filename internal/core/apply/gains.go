package apply

import (
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Gains returns notes on who gains something by a change although its own lines stay. diff is that of the two policies, and old may be nil.
func Gains(diff []Item, old, next *contract.Contract) []Item {
	if old == nil {
		return nil
	}
	return slices.Concat(readers(diff, next), rerouted(diff, old, next), importers(old, next), newcomers(old, next))
}

// reaching returns a note whose text ends in some profiles, or none if there are none.
func reaching(kind, name, text string, profiles []string) []Item {
	if len(profiles) == 0 {
		return nil
	}
	profiles = sorted.Set(profiles)
	text += textfmt.Some(profiles, mostName)
	return []Item{{Mark: Look, Kind: kind, Name: name, Text: text, Effect: Note, Reaches: strings.Join(profiles, ",")}}
}

// readers names who reads the subjects and sources that an existing stream gains, and who keeps the copies of a source that it loses.
func readers(diff []Item, next *contract.Contract) (notes []Item) {
	lines := sync.OnceValue(func() map[string][]Consumer {
		return slice.Group(Consumers(next), func(c Consumer) string { return c.Resource })
	})
	for _, item := range diff {
		matters := item.Key == "sources" || item.Key == "subjects" && item.Mark == Add
		if item.Kind != KindStream || item.Part || !matters {
			continue
		}
		value := strings.TrimPrefix(item.Text, item.Key+" ")
		gets := func(c Consumer) bool {
			return item.Key == "sources" || subject.AnyOverlap(c.Reach(), contract.StoredAs(next.Resources[item.Name], subject.Pattern(value)))
		}
		text := "messages of " + value + " can now reach "
		if item.Mark == Remove {
			text = "the copies from " + value + " stay, and can still reach "
		}
		profiles := slice.Map(slice.Filter(lines()[item.Name], gets), func(c Consumer) string { return c.Profile })
		notes = append(notes, reaching(KindStream, item.Name, text, profiles)...)
	}
	return notes
}

// crossing is an export to one account.
type crossing struct {
	subject, from, to string
	service           bool
}

func crossings(c *contract.Contract) (all []crossing) {
	for _, row := range c.Rows {
		if op := row.Op; op.Kind == contract.OpShare {
			for _, to := range op.To {
				all = append(all, crossing{op.Subject.Source, op.From, to, op.Type == "service"})
			}
		}
	}
	return all
}

type grant struct {
	profile string
	kind    contract.OpKind
}

// grantsOf returns who may publish and subscribe, by account and subject.
func grantsOf(c *contract.Contract) *subject.Table[grant] {
	table := &subject.Table[grant]{}
	for _, p := range Profiles(c) {
		for row := range c.RowsOf(p.Name) {
			kind := row.Op.Kind
			if kind == contract.OpServe {
				kind = contract.OpSubscribe
			}
			plain := kind == contract.OpPublish || kind == contract.OpSubscribe
			if plain && !row.Deny {
				table.Add(grant{p.Name, kind}, forAnyUser(row.Op.Subject.Source).In(p.Home))
			}
		}
	}
	return table
}

// importers names the profiles whose lines reach another account through a new export.
func importers(old, next *contract.Contract) (notes []Item) {
	known := slice.Group(crossings(old), func(x crossing) crossing { return x })
	grants := sync.OnceValue(func() *subject.Table[grant] { return grantsOf(next) })
	for _, x := range crossings(next) {
		if known[x] != nil {
			continue
		}
		use := contract.OpSubscribe
		text := "messages of " + x.subject + " from account " + x.from + " can now reach "
		if x.service {
			use = contract.OpPublish
			text = x.subject + " of account " + x.from + " can now be requested by "
		}
		var profiles []string
		for _, g := range grants().Overlapping(subject.Pattern(x.subject).In(x.to)) {
			if g.kind == use {
				profiles = append(profiles, g.profile)
			}
		}
		notes = append(notes, reaching(KindPolicy, next.Name, text, profiles)...)
	}
	return notes
}

// newcomers returns a note for each existing profile that gets new users, with the lines that they get.
func newcomers(old, next *contract.Contract) (notes []Item) {
	known := contract.Renamed(old, next).Profiles
	joined := map[string]bool{}
	for _, item := range UserDiff(old, next) {
		if _, profile := item.Owner(); item.Mark == Add && known[profile] != nil {
			joined[profile] = true
		}
	}
	lines := map[string][]string{}
	for _, s := range next.Statements {
		grants := s.Section == "profiles" && s.Key != "" && s.Key != contract.KeyWas
		if grants && joined[s.Name] {
			line := s.Key + " " + s.Value
			lines[s.Name] = append(lines[s.Name], line+glosses[line])
		}
	}
	for _, profile := range sorted.Keys(lines) {
		text := "a new user gets: " + strings.Join(sorted.Set(lines[profile]), "; ")
		notes = append(notes, Item{Mark: Look, Kind: KindProfile, Name: profile, Text: text, Effect: Note})
	}
	return notes
}
