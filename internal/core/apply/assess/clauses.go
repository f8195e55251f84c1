package assess

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// This file is about the parts of a contract that take effect later, when somebody is provisioned or minted.

// declarations is about the consumers that are made later, for one holder at a time. No step shows their new settings.
func (c Change) declarations() (items []apply.Item) {
	places := c.Next.Places()
	settings := func(d *contract.Consumer) resources.Config {
		text, _ := json.Marshal(d.Config) // plain values
		config, _ := resources.Decode(text)
		all := resources.Config{"start": string(d.Start), "filter": cmp.Or(d.Filter, &contract.Template{}).Source}
		maps.Copy(all, config)
		delete(all, "deliver_policy") // start says the same
		return all
	}
	for _, d := range sorted.Values(c.Next.Consumers) {
		was := c.Old.Consumers[d.ID]
		if was == nil || d.Standing {
			continue
		}
		lines := byName(c.Next.Lines(places[d.Resource]))[d.Name.Source]
		readers := sorted.Set(slice.Map(lines, func(l Line) string { return l.Profile }))
		for _, change := range resources.Diff(settings(was), settings(d)) {
			text := change.String() + ", for those that are provisioned from now on"
			if len(readers) > 0 {
				text += "; read by " + apply.Names(readers)
			}
			items = append(items, apply.Item{Mark: apply.Look, Kind: apply.KindConsumer, Name: places[d.Resource].Stream + "/" + d.Name.Source,
				Effect: apply.Note, Text: text})
		}
	}
	return items
}

// clauses names the edits of lifecycles, grammars, roles and what a full stream does.
func (c Change) clauses() (items []apply.Item) {
	was := c.Old.clauses()
	is := c.Next.clauses()
	for _, key := range sorted.Set(sorted.Keys(was), sorted.Keys(is)) {
		text := key + ": " + cmp.Or(was[key].value, "none") + " → " + cmp.Or(is[key].value, "none")
		switch {
		case was[key].value == is[key].value, was[key].value == "" && is[key].ifLost == "":
			continue
		case is[key].value == "":
			text += was[key].ifLost
		}
		items = append(items, apply.Item{Mark: apply.Look, Kind: c.Next.kind(), Name: c.Next.Name, Effect: apply.Note, Text: text})
	}
	return items
}

// clause is one such part. ifLost says what stops without it; if nothing does, a new one needs no line.
type clause struct{ value, ifLost string }

func (v *Version) clauses() map[string]clause {
	all := map[string]clause{}
	for _, l := range v.Lifecycles {
		of := " of lifecycle " + l.Name
		lost := "; a new " + l.Profile + " does not get it, and deprovisioning leaves the existing ones"
		all["the profiles"+of] = clause{value: fmt.Sprintf("for %s by %s, removed by %s", l.Profile, l.By, l.RemovedBy)}
		for consumer, durables := range slice.Group(l.Durables, func(d contract.LifecycleDurable) string { return d.Consumer }) {
			all["durable "+consumer+of] = clause{strings.Join(slice.Map(durables, provisioned), " and "), lost}
		}
		for _, r := range l.Records {
			all["record "+r.Bucket+"/"+r.Key.Source+of] = clause{"provisioned", lost}
		}
	}
	for name, g := range v.Grammars {
		all["grammar "+name] = clause{value: fmt.Sprintf("%s (dotted %t, max %d, star %v, tail %t)", g.Source, g.Dotted, g.Max, g.Star, g.Tail)}
	}
	for role, profile := range v.Roles {
		all["role "+role] = clause{profile, "; the commands that need it fail"}
	}
	for id, r := range v.Resources {
		all["when-full of "+id] = clause{value: r.WhenFull}
	}
	return all
}

func provisioned(d contract.LifecycleDurable) string {
	text := "provisioned"
	for _, each := range d.Each {
		text += " for each " + each.As
	}
	for _, c := range d.When {
		text += strings.TrimRight(fmt.Sprintf(" if %s %s %s", strings.Join(c.Path, "."), c.Kind, strings.Join(c.Values, ", ")), " ")
	}
	if d.Filter != nil {
		text += " with the filter " + d.Filter.Source
	}
	if d.Keep {
		return text + ", and kept"
	}
	return text + ", and deleted with its holder"
}
