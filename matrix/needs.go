package matrix

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

const rowIDWant = "upper-case words joined by '-', such as ORDER-POST"

// origin reads which version of a built-in contract the files began as.
func (l *loader) origin(n source.Node) {
	if !n.Given() {
		return
	}
	m := n.Map("built-in", "release")
	l.c.Origin = m.Need("built-in").OneOf(EmbeddedNames()...)
	l.c.Release = matching(m.Need("release"), versionText(), `a version such as "1.1.0"`)
}

// processes reads what each process needs: all rows of its profiles, except the unused ones. Those may be gone, and so may a stand-in.
func (l *loader) processes(n source.Node) {
	if !n.Given() {
		return
	}
	l.c.Processes = map[string][]string{}
	l.c.Unused = map[string][]string{}
	l.c.StandIns = map[string]string{}
	for _, f := range n.Fields() {
		if !id(f, l.c.Processes, "process") {
			continue
		}
		m := f.Value.Map("profiles", "unused", "formerly")
		for _, item := range m.Need("profiles").Items() {
			name := item.Text()
			if name != "" && l.c.Profiles[name] == nil {
				item.Reject(fmt.Sprintf("profile %q is needed by the %s, but is not declared", name, f.Name), source.Suggest(name, sorted.Keys(l.c.Profiles)))
			}
			l.c.Processes[f.Name] = append(l.c.Processes[f.Name], name)
		}
		for _, item := range m.Get("unused").Items() {
			l.c.Unused[f.Name] = append(l.c.Unused[f.Name], matching(item, rowID(), rowIDWant))
		}
		for _, former := range m.Get("formerly").Fields() {
			l.c.StandIns[former.Name] = former.Value.Text()
		}
	}
}

var withdrawalKeys = []string{"withdrawn", "profile", "breaks", "reason"}

// withdrawal reads the line that stands for grants which are gone on purpose. Its rows and profiles need not exist any more. inside is the
// profile in which it is written, or "".
func (l *loader) withdrawal(n source.Node, inside string) {
	m := n.Map(withdrawalKeys...)
	breaks := m.Get("breaks").Strings()
	why := reasonIn(m)
	holders := []string{inside}
	if inside == "" || m.Has("profile") {
		holders = slice.Map(m.Need("profile").OneOrMore(), source.Node.Text)
	}
	for _, item := range m.Need("withdrawn").OneOrMore() {
		row := item.Text()
		if row != "*" && row != "" {
			matching(item, rowID(), rowIDWant)
		}
		for _, profile := range holders {
			if row == "*" && profile == "*" {
				item.Reject("one line cannot withdraw every row from every profile", "name the rows or the profiles")
			}
			contract.Withdraw(l.c, contract.Withdrawal{Pos: n.Pos(), Row: row, Profile: profile, Breaks: breaks, Reason: why})
		}
	}
}
