package assess

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/calls"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/describe"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// stoppedCalls names the calls of client libraries that a profile of a policy can no longer make, although it keeps its lines. The grants
// of a line also depend on other profiles and on the store. The rows of a contract have no such dependence, and [Change.Rows] shows them.
func (c Change) stoppedCalls() (items []apply.Item) {
	if !c.Edited || !c.Next.Policy {
		return nil
	}
	before := slice.Group(c.Old.Statements, statedBy)
	after := slice.Group(c.Next.Statements, statedBy)
	for _, p := range apply.Profiles(c.Next.Contract) {
		if c.isNewProfile(p.Name) || slices.Equal(c.Old.rowTexts(p.Name), c.Next.rowTexts(p.Name)) {
			continue
		}
		removed := slice.Filter(before[p.Name], func(s contract.Statement) bool { return !slices.Contains(after[p.Name], s) })
		for _, text := range c.stoppedCallsOf(p, removed) {
			items = append(items, apply.Item{Mark: apply.Look, Kind: apply.KindProfile, Name: p.Name, Effect: apply.Note, Text: text, Stops: p.Name})
		}
	}
	return items
}

func statedBy(s contract.Statement) string {
	if s.Section != "profiles" {
		return ""
	}
	return s.Name
}

func (v *Version) rowTexts(profile string) (texts []string) {
	for row := range v.RowsOf(profile) {
		text := describe.Target(&row.Op) + " " + strings.Join(row.Op.Verbs, ",")
		if row.Deny {
			text = "deny " + text
		}
		texts = append(texts, text)
	}
	return texts
}

// stoppedCallsOf leaves out the stores that a removed line of the profile may be about, because the plan shows that line.
func (c Change) stoppedCallsOf(p *contract.Profile, removed []contract.Statement) (texts []string) {
	in := compile.Samples(c.Next.Contract, p, c.Next.space, 0)[0].Input
	had, errOld := c.Old.grants(p.Name, in)
	has, errNext := c.Next.grants(p.Name, in)
	if errOld != nil || errNext != nil { // its parameters differ
		return nil
	}
	places := c.Next.Places()
	for _, id := range c.Old.storesOf(p.Name) {
		at := places[id]
		isAbout := func(s contract.Statement) bool {
			return strings.Contains(s.Value, id) || slices.Contains(aboutAnyStore, s.Key)
		}
		if at.Stream == "" || slices.ContainsFunc(removed, isAbout) {
			continue
		}
		was := publishing(had[at.Account])
		is := publishing(has[at.Account])
		stopped := map[string][]string{} // the libraries, by call
		for _, call := range callsOn(at.Stream) {
			for _, call.Client = range calls.Clients {
				if allows(was, call) && !allows(is, call) {
					stopped[call.Op] = append(stopped[call.Op], string(call.Client))
				}
			}
		}
		byLibraries := slice.Group(sorted.Keys(stopped), func(op string) string { return strings.Join(stopped[op], ", ") })
		for _, libraries := range sorted.Keys(byLibraries) {
			texts = append(texts, "with "+libraries+", these calls on "+id+" fail from now on: "+textfmt.Some(byLibraries[libraries], mostNames))
		}
	}
	return texts
}

// aboutAnyStore are the keys of a profile whose lines can concern a store without naming it.
var aboutAnyStore = []string{"admin", "inspect", "manage", "rows", "account", "as_found", "at_most"}

// storesOf returns the ids of the stores that the rows of a profile name.
func (v *Version) storesOf(profile string) (ids []string) {
	for row := range v.RowsOf(profile) {
		if id := (site{Row: row, version: v}).consumer().Resource; id != "" && !row.Deny {
			ids = slice.AppendNew(ids, id)
		}
	}
	return ids
}

// callsOn returns the calls on a store, with a consumer and a key that no line names.
func callsOn(stream string) []calls.Call {
	like := calls.Call{Stream: stream, Consumer: "any", Subject: ">", Key: "any"}
	for prefix, kind := range map[string]string{"KV_": "kv", "OBJ_": "object"} {
		if bucket, is := strings.CutPrefix(stream, prefix); is {
			like.Bucket = bucket
			return calls.OnStore(like, kind)
		}
	}
	return calls.OnStore(like, "stream")
}

// publishing returns what some grants allow a user to publish.
func publishing(grants []compile.Grant) subject.Permissions {
	var texts subject.Texts
	for _, g := range slice.Filter(grants, func(g compile.Grant) bool { return g.Dir == compile.Pub }) {
		if g.Deny {
			texts.Deny = append(texts.Deny, string(g.Entry.Pattern))
		} else {
			texts.Allow = append(texts.Allow, string(g.Entry.Pattern))
		}
	}
	if texts.Allow == nil {
		texts.Deny = []string{">"}
	}
	may, _ := subject.Read(texts, subject.Texts{}) // the compiler has made them
	return may
}

func allows(may subject.Permissions, call calls.Call) bool {
	needs := slice.Filter(call.Needs(), func(n calls.Need) bool { return n.Dir == subject.Pub.Verb() && !n.Optional })
	lacks := func(n calls.Need) bool { return !may.CanPublish(subject.Pattern(n.Pattern).Witness()).Allowed }
	return len(needs) > 0 && !slices.ContainsFunc(needs, lacks)
}
