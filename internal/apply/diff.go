package apply

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/contract"
)

var kindOfSection = map[string]string{"": KindPolicy, "profiles": KindProfile, "streams": KindStream, "buckets": KindBucket,
	"objects": KindObjects}

// Diff lists the statements that next adds to old or removes from it. old is nil if no policy was applied before.
func Diff(old, next *contract.Contract) []Item {
	was, is := statements(old), statements(next)
	return append(onlyIn(was, is, Remove, next.Name), onlyIn(is, was, Add, next.Name)...)
}

// onlyIn lists the statements of a that b lacks. A profile or store that b does not declare is one item.
func onlyIn(a, b []contract.Statement, mark, policy string) []Item {
	has := map[contract.Statement]bool{{}: true}
	for _, s := range b {
		has[s] = true
	}
	var out []Item
	for _, s := range a {
		item := Item{Mark: mark, Kind: kindOfSection[s.Section], Name: cmp.Or(s.Name, policy), Effect: Change}
		switch {
		case has[s]:
		case s.Key == "":
			out = append(out, item)
		case has[contract.Statement{Section: s.Section, Name: s.Name}]:
			item.Text = s.Key + " " + s.Value
			out = append(out, item)
		}
	}
	return out
}

// statements returns the policy's statements, plus the inboxes that each service may answer on. Those depend on other profiles' lines.
func statements(c *contract.Contract) []contract.Statement {
	if c == nil {
		return nil
	}
	out := slices.Clone(c.Statements)
	for _, row := range c.Rows {
		if row.Short == "serve" && row.Op.Kind == contract.OpPublish {
			out = append(out, contract.Statement{Section: "profiles", Name: row.Profiles[0], Key: "answer on", Value: row.Op.Subject.Source})
		}
	}
	return out
}

// Profiles are the profiles that a policy declares itself, by name. A nil policy has none.
func Profiles(c *contract.Contract) []*contract.Profile {
	if c == nil {
		return nil
	}
	return slices.DeleteFunc(contract.Sorted(c.Profiles), func(p *contract.Profile) bool { return p.Builtin })
}

// Notes returns the loader's warnings, a warning about shared inboxes, and the follow-up steps that a policy change needs.
func Notes(old, next *contract.Contract) []Item {
	var out []Item
	note := func(kind, name, text string) {
		out = append(out, Item{Mark: Look, Kind: kind, Name: name, Text: text, Effect: Note})
	}
	for _, w := range next.Warnings {
		note(KindPolicy, next.Name, w.Error())
	}
	var shared []string
	for _, p := range Profiles(next) {
		admin := slices.ContainsFunc(next.Rows, func(r *contract.Row) bool { return r.Short == "admin" && r.Holds(p.Name) })
		if p.Inbox.Source == "_INBOX" && !admin {
			shared = append(shared, p.Name)
		}
		if old == nil || old.Profiles[p.Name] == nil {
			continue
		}
		was := old.Profiles[p.Name]
		if was.Inbox.Source != p.Inbox.Source && !admin {
			note(KindProfile, p.Name, "its clients must set the inbox prefix "+p.Inbox.Source+" in place of "+was.Inbox.Source)
		}
		if p.Lifetime.Default < was.Lifetime.Default {
			note(KindProfile, p.Name, "credentials that exist keep their expiry date")
		}
	}
	if len(shared) > 0 {
		note(KindPolicy, next.Name, "shared inbox: every user of "+Names(shared)+" can read the answers and stored messages sent to the others")
	}
	for _, name := range refiltered(old, next) {
		note(KindConsumer, name, "a consumer that exists keeps its old filter until its client updates it or you delete it")
	}
	return out
}

// refiltered names the consumers that clients create themselves and whose filter changes.
func refiltered(old, next *contract.Contract) []string {
	if old == nil {
		return nil
	}
	was, is := clientFilters(old), clientFilters(next)
	for _, d := range old.Consumers { // apply created these, but clients manage them from now on
		was[d.Resource+"/"+d.Name.Source] = filterText(d.Filter)
	}
	return slices.DeleteFunc(contract.SortedKeys(is), func(name string) bool { return was[name] == "" || was[name] == is[name] })
}

// clientFilters are the filters of the consumers that clients create, by stream and name.
func clientFilters(c *contract.Contract) map[string]string {
	out := map[string]string{}
	for _, row := range c.Rows {
		if op := row.Op; row.Short == "consume" && op.Kind == contract.OpConsume && op.Consumer == "" {
			out[op.Resource+"/"+op.Name.Source] = filterText(op.Filter)
		}
	}
	return out
}

func filterText(filter *contract.Template) string {
	if filter == nil {
		return ">"
	}
	return filter.Source
}
