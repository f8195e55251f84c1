package assess

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Loss is what is known of a store that an earlier run has made, and that has lost its messages.
type Loss struct {
	// Elsewhere says which servers may still have it, as a clause. It is "" if nothing suggests that any has.
	Elsewhere string
	// Hint says how to keep its messages, if that is not by moving the space.
	Hint string
	// InDirectory means that its messages are in the store of the space directory, which these servers do not use.
	InDirectory bool
	// Restarted means that it exists, but has counted from 1 again.
	Restarted bool
	// Unasked means that the servers no longer know its account, so they cannot say whether they have it.
	Unasked bool
}

const (
	hintMove    = "to keep the messages of a store that is on other servers, move the space: see cotalctl explain cluster#from-one-server-to-three"
	hintRestore = "to get the messages of a vanished store back, restore a backup before it is created again: see cotalctl explain backup"
)

// vanished says for each store with a [Loss] what is lost, and for whom.
func (c Change) vanished() (items []apply.Item) {
	lost := slice.Filter(c.Stores, func(s *Store) bool { return s.Loss != nil && s.Declared != nil })
	if len(lost) == 0 {
		return nil
	}
	readers := c.Next.readers()
	copies := c.copies()
	var hints []string
	for _, s := range lost {
		item := apply.Item{Mark: apply.Look, Effect: apply.Note}
		item.Kind, item.Name = apply.StoreName(s.Label)
		if names := copies[s.Place]; names != nil {
			item.Text = "starts again with message 1, so its mirrors and the streams with it as a source can skip new messages: " +
				textfmt.Some(names, mostNames)
			items = append(items, item)
		}
		whose := ""
		if names := readers[s.Place]; names != nil {
			whose = " (read by " + textfmt.Some(names, mostNames) + ")"
		}
		switch {
		case s.Declared["storage"] == "memory": // it was never meant to last
			continue
		case s.Loss.Elsewhere != "":
			item.Effect = apply.Deletes
			item.Text = "has vanished, but " + s.Loss.Elsewhere + ": creating it again loses its messages" + whose
			hints = slice.AppendNew(hints, cmp.Or(s.Loss.Hint, hintMove), hintRestore)
		case s.Loss.Restarted:
			item.Text = "has begun again without its earlier messages" + whose + ", as after the loss of the only server that had it"
		case s.Loss.Unasked:
			item.Text = "has vanished with its messages" + whose + ", unless the servers have lost only its account"
			hints = slice.AppendNew(hints, hintRestore)
		case s.Loss.InDirectory:
			item.Text = "starts empty on these servers: its messages" + whose + " stay in the space directory"
			hints = slice.AppendNew(hints, hintMove)
		default:
			item.Text = "has vanished with its messages" + whose
			hints = slice.AppendNew(hints, hintRestore)
		}
		items = append(items, item)
	}
	for _, hint := range hints {
		items = append(items, apply.Item{Mark: apply.Look, Kind: c.Next.kind(), Name: c.Next.Name, Effect: apply.Note, Text: hint})
	}
	return items
}

// vanishedForGood is about the streams that have vanished, and that leave the policy. No step of the run shows them.
func (c Change) vanishedForGood() (items []apply.Item) {
	if !c.Next.Policy {
		return nil
	}
	existing := slice.Group(c.Stores, func(s *Store) travel.Place { return s.Place })
	places := c.Old.Places()
	for _, st := range c.Old.Shape.Streams {
		at := places[st.ID]
		isMissing := existing[at] == nil && slices.Contains(c.Listed, at.Account)
		if !isMissing || c.Old.Resources[st.ID].Unmanaged || c.Next.streamAt(at) != nil {
			continue
		}
		item := apply.Item{Mark: apply.Look, Effect: apply.Note, Text: "has vanished, and will not be created again"}
		item.Kind, item.Name = apply.StoreName(at.Stream)
		if writers := c.Next.unstoredPublishers(at.Account, st.Config.Patterns("subjects")); writers != nil {
			item.Text += "; a JetStream publish to its subjects fails for " + textfmt.Some(writers, mostNames)
			item.Stops = strings.Join(writers, ",")
		}
		items = append(items, item)
	}
	return items
}

// unstoredPublishers returns the profiles that may publish to a part of some subjects that no declared stream stores.
func (v *Version) unstoredPublishers(account string, subjects []subject.Pattern) (profiles []string) {
	var stored []subject.Pattern
	for _, st := range v.Shape.Streams {
		if v.account(st.Account) == account {
			stored = append(stored, st.Config.Patterns("subjects")...)
		}
	}
	for _, row := range v.sites() {
		if row.Op.Kind != contract.OpPublish || row.Deny || v.AdminRow(row.profile.Name) != nil {
			continue
		}
		at, sent := row.ends(nil)
		if at.Account == account && resources.Uncovered(subject.Common(sent, subjects...), stored) != "" {
			profiles = sorted.Set(profiles, []string{at.profile})
		}
	}
	return profiles
}

// readers returns the profiles that have a row to read a store.
func (v *Version) readers() map[travel.Place][]string {
	places := v.Places()
	readers := map[travel.Place][]string{}
	for _, s := range v.sites() {
		getsKeys := s.Op.Kind == contract.OpKV && slices.ContainsFunc(s.Op.Verbs, func(verb string) bool { return verb != "put" })
		if !s.Deny && (getsKeys || s.Op.Kind == contract.OpConsume || s.Op.Kind == contract.OpRead) {
			at := places[s.consumer().Resource]
			readers[at] = sorted.Set(readers[at], []string{s.profile.Name})
		}
	}
	return readers
}

// copies returns, for each stream, the existing ones that have it as their mirror or as a source. One in another account is known only
// by the name that it asks for.
func (c Change) copies() map[travel.Place][]string {
	named := slice.Group(c.Stores, func(s *Store) string { return s.Stream })
	copies := map[travel.Place][]string{}
	for _, s := range c.Stores {
		for _, settings := range jsplan.OriginSettings(s.Actual) {
			name, _ := settings["name"].(string)
			for _, from := range named[name] {
				if external := settings["external"] != nil; external == (from.Account != s.Account) {
					_, label := apply.StoreName(s.Label)
					copies[from.Place] = sorted.Set(copies[from.Place], []string{label})
				}
			}
		}
	}
	return copies
}

// displaced is about the stores of a contract that get another name or account. Their rows follow, and find an empty store.
func (c *Change) displaced() (items []apply.Item) {
	if c.Next.Policy {
		return nil
	}
	was := c.Old.Places()
	is := c.Next.Places()
	for _, id := range sorted.Keys(is) {
		old := slice.Find(c.Stores, func(s *Store) bool { return s.Place == was[id] })
		if old == nil || old.Messages == 0 || is[id] == was[id] {
			continue
		}
		_, successor := apply.StoreName(is[id].Stream)
		f := fate{ofGrants: true, effect: apply.Deletes, noun: storedMessage, cause: fmt.Sprint(is[id]),
			text: loseReader + ": new credentials use " + successor + " in account " + is[id].Account + ", and messages do not move"}
		items = append(items, finding{fate: f, amount: Amount{N: old.Messages}}.item(apply.StoreName(old.Label)))
	}
	return items
}
