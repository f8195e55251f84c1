package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

// headline returns the sentence at the top of the page, which states the worst result.
func (r *Report) headline() string {
	says := cmp.Or(r.openDoor(), r.everything())
	if e := r.cfg.Input.Estate; e != nil && e.ServersIncomplete {
		return says + " The servers have not shown everything, so this report is incomplete."
	} else if e != nil && len(e.Unread) > 0 {
		unread, all := map[string]bool{}, len(e.Files)
		for _, p := range e.Unread {
			if !unread[p.Pos.File] && !e.Files[p.Pos.File] {
				all++
			}
			unread[p.Pos.File] = true
		}
		return fmt.Sprintf("%s %s of %s could not be read, so this report is incomplete.", says, number(len(unread)), count(all, "file"))
	} else if r.Partial && !strings.HasSuffix(says, "not known.") {
		return says + " Some permissions are not known, so this report is incomplete."
	}
	return says
}

// openDoor describes how a client can connect without a secret, or returns "".
func (r *Report) openDoor() (says string) {
	const anybody = "Any client that reaches the server has unrestricted access."
	s := r.cfg.Input
	if s.Estate == nil {
		return ""
	}
	if slices.ContainsFunc(r.users, func(u *user) bool { return u.group.Everything && u.person.Anonymous() }) {
		return anybody
	}
	ctx := checks.Context{Estate: s.Estate, Now: s.Now}
	for _, server := range s.Estate.Servers {
		for _, hit := range ctx.Run(server) {
			if hit.NoLogin {
				return anybody
			}
			says = cmp.Or(says, hit.Headline)
		}
	}
	return r.clean(says)
}

func mayDoEverything(g *Group) bool { return g.Everything }

func (r *Report) everything() string {
	all := strings.Join(people(r.Groups), " and ")
	some, unknown := membersOf(slice.Filter(r.Groups, mayDoEverything)), slice.Filter(r.Groups, func(g *Group) bool { return g.Unknown })
	switch {
	case len(r.users) == 0:
		return "These files contain no users."
	case len(some) == 1:
		return "1 of " + all + " has unrestricted access."
	case len(some) > 1:
		return number(len(some)) + " of " + all + " have unrestricted access."
	case len(unknown) > 0:
		return "The permissions of " + number(len(unknown)) + " of " + all + " are unknown."
	case r.Unsure:
		return "No known user has unrestricted access."
	}
	return "No user has unrestricted access."
}

// people counts users and profiles.
func people(groups []*Group) (counts []string) {
	profiles := len(slice.Filter(groups, func(g *Group) bool { return g.Profile }))
	if users := len(membersOf(groups)) - profiles; users > 0 || profiles == 0 {
		counts = append(counts, count(users, "user"))
	}
	if profiles > 0 {
		counts = append(counts, count(profiles, "profile"))
	}
	return counts
}

func totals(groups []*Group, things []*Resource) string {
	counts := people(groups)
	for _, kind := range []string{whocan.Stream, whocan.Bucket, whocan.ObjectStore, whocan.Subject} {
		if n := len(slice.Filter(things, func(t *Resource) bool { return t.Kind == kind })); n > 0 {
			counts = append(counts, count(n, kind))
		}
	}
	return strings.Join(counts, ", ")
}

// daysLeft counts calendar days in UTC.
func (d *Data) daysLeft(m *Member) int {
	const day = 24 * 60 * 60
	return int(m.Ends/day - d.Time.Unix()/day)
}

func inDays(n int) string {
	if n <= 0 {
		return "today"
	}
	return choose(n, "tomorrow", "in "+count(n, "day"))
}

// ends describes when credentials expire: the next ones by name, the rest as a count, then the users who never expire.
func (d *Data) ends() (says []phrase) {
	all := membersOf(d.Groups)
	ending := slice.Filter(all, func(m *Member) bool { return m.Ends > 0 && !m.group.Refused })
	slices.SortStableFunc(ending, func(a, b *Member) int { return d.daysLeft(a) - d.daysLeft(b) })
	for i, next := range collect(ending, d.daysLeft) {
		const namedDays, week = 3, 7
		if i == namedDays || i > 0 && d.daysLeft(next[0]) > week {
			says = append(says, phrase{Text: number(len(ending)) + " more within " + count(d.daysLeft(ending[len(ending)-1]), "day") + ". "})
			break
		}
		says, ending = append(says, phrase{Names: d.who(next)}, phrase{Text: " " + inDays(d.daysLeft(next[0])) + ". "}), ending[len(next):]
	}
	list := func(title string, keep func(*Member) bool) {
		if members := slice.Filter(all, keep); len(members) > 0 {
			says = append(says, phrase{title, d.who(members)}, phrase{Text: ". "})
		}
	}
	ended := func(m *Member) bool { return m.Ends > 0 && m.Ends <= d.Time.Unix() }
	list("Never: ", func(m *Member) bool { return m.Ends == never && !m.group.Refused })
	list("Expired: ", func(m *Member) bool { return m.group.Refused && ended(m) })
	list("Cannot log in: ", func(m *Member) bool { return m.group.Refused && !ended(m) })
	if says == nil {
		return []phrase{{Text: "Not known: no credential was read."}}
	}
	list("Not known: ", func(m *Member) bool { return m.Ends == notIssued })
	return says
}

func (r *Report) source() string {
	s := r.cfg.Input
	var read []string
	if s.Estate != nil {
		read = append(read, count(len(s.Estate.Files), "file"))
	}
	if s.Contract.IsPolicy() {
		read = append(read, "the policy “"+s.Contract.Name+"”")
	} else if s.Contract != nil {
		read = append(read, "the contract “"+s.Contract.Name+"”")
	}
	says := "Read from " + strings.Join(read, " and ") + "."
	if s.Estate == nil {
		says += " These files do not show whether it is applied."
	}
	if slices.ContainsFunc(r.Groups, func(g *Group) bool { return g.Profile }) {
		says += " A profile is a kind of user. It is shown for sample values; with others it may reach other streams."
	}
	if s.AnySpace {
		says += " The name of the space, " + s.Contract.SampleSpace + ", is made up."
	}
	return r.clean(says)
}
