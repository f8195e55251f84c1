package apply

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

var kindOfSection = map[string]string{"": KindPolicy, "profiles": KindProfile, "streams": KindStream, "buckets": KindBucket,
	"objects": KindObjects, "accounts": KindAccount}

// Diff lists the statements that next adds to old or removes from it. old is nil if no policy was applied before.
func Diff(old, next *contract.Contract) []Item {
	was, is := statements(old), statements(next)
	if old == nil {
		was = described(next)
	}
	return append(onlyIn(was, is, Remove, next.Name), onlyIn(is, was, Add, next.Name)...)
}

// described returns the statements of a policy with users as found that say what exists: its accounts, and the stores that apply leaves
// alone. Nothing records such a policy until its first user is tightened.
func described(c *contract.Contract) []contract.Statement {
	if len(contract.AsFound(c)) == 0 {
		return nil
	}
	return slice.Filter(c.Statements, func(s contract.Statement) bool {
		if (Item{Kind: kindOfSection[s.Section]}).AboutStore() {
			return c.Resources[s.Name].Unmanaged
		}
		return s.Section == "" && s.Key == "accounts"
	})
}

// onlyIn lists the statements that are in a but not in b. If b lacks a whole profile or store, that gives one item.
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
		case has[contract.Statement{Section: s.Section, Name: s.Name}] || item.Kind == KindAccount:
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

// Profiles returns the profiles that a policy declares, without the built-in ones, sorted by name. c may be nil.
func Profiles(c *contract.Contract) []*contract.Profile {
	if c == nil {
		return nil
	}
	return slices.DeleteFunc(sorted.Values(c.Profiles), func(p *contract.Profile) bool { return p.Builtin })
}
