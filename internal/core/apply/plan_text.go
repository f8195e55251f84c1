package apply

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Lines returns the plan as text: the target, the items, what happens to users, and who is outside the policy. A plan without changes
// has no heading.
func (p *Plan) Lines() []string {
	var out []string
	if p.Pending() {
		out = append(out, "Plan for policy "+p.Policy+" in "+p.Target+":")
	}
	described := Describe(p.Items)
	out = append(out, described.Lines()...)
	if p.Pending() {
		out = append(out, described.Totals()...)
	}
	if len(p.Undone) > 0 {
		out = append(out, "skipped, so that the rest can be applied: "+strings.Join(p.Undone, ", "))
		out = append(out, p.keptRoutes()...)
	}
	out = slices.Concat(out, p.Users(), p.outside())
	if n := p.AsFound; n != nil {
		out = append(out, fmt.Sprintf("%d of %s as found", n.Users, textfmt.Count(n.Of, "user")))
	}
	return out
}

// keptRoutes warns of the routes that stay as they are, while the grants that rely on their change are applied.
func (p *Plan) keptRoutes() (lines []string) {
	for _, item := range p.Items {
		if item.AboutStore() && (item.Key == contract.KeyRepublish || item.Key == contract.KeyTransform) {
			lines = slice.AppendNew(lines, fmt.Sprintf("%s %s %s: until its %s changes too, the new grants can reach messages that the tests rule out",
				Look, item.Kind, item.Name, item.Key))
		}
	}
	return lines
}

// LinesSince returns the lines about consumers and logins that were added after the plan was shown with the items earlier.
func (p *Plan) LinesSince(earlier []Item) (out []string) {
	for _, item := range Since(earlier, p.Items) {
		if slices.Contains([]string{KindConsumer, KindPolicy, KindProfile, KindUser, KindAccount}, item.Kind) {
			out = append(out, item.String())
		}
	}
	return out
}

// Files returns lines that say how many credentials were written into dir and when the first one stops working. It returns none if none were.
func (p *Plan) Files(dir string) []string {
	if len(p.Written) == 0 {
		return nil
	}
	first := slices.MinFunc(p.Written, func(a, b Credential) int {
		return cmp.Compare(cmp.Or(a.Expires, math.MaxInt64), cmp.Or(b.Expires, math.MaxInt64))
	})
	line := textfmt.Count(len(p.Written), "credential") + " in " + dir
	ends := expiry.Of(expiry.Credential, first.User, 0, first.Expires)
	for _, c := range p.Written {
		if c.Above.Kind != "" {
			ends = append(ends, c.Above)
		}
	}
	if end, found := ends.EndOfLogins(); found {
		line += ", valid at least until " + end.Until.Format(time.RFC3339)
		if end.Kind != expiry.Credential {
			line += ", when " + end.String() + " expires"
		}
	}
	if first.Inbox == subject.Inbox {
		at := slices.IndexFunc(p.Written, func(c Credential) bool { return c.Inbox != subject.Inbox })
		if at < 0 {
			return []string{line}
		}
		first = p.Written[at]
	}
	return []string{line, fmt.Sprintf("each client must set its inbox prefix, such as %s for %s", first.Inbox, first.User)}
}

// Users says who needs a new credential, who is disconnected and who reconnects.
func (p *Plan) Users() []string {
	var out []string
	for _, r := range p.Reissue {
		verb := "must be handed out again"
		if r.Ended {
			verb = "will be refused and " + verb
		}
		out = append(out, fmt.Sprintf("%s of %s %s: %s", textfmt.Count(r.Credentials, "credential"), r.Profile, verb, r.Reason))
	}
	if len(p.Disconnect) > 0 {
		out = append(out, "disconnects "+textfmt.Some(p.Disconnect, mostName))
		out = append(out, "a revert does not bring a revoked credential back: such a client needs a new one")
	}
	users := 0
	for _, n := range p.Reconnect {
		users += n
	}
	if users == 0 {
		return out
	}
	line := textfmt.Count(users, "user") + " of " + Names(sorted.Keys(p.Reconnect)) + " reconnect"
	if users == 1 {
		line += "s"
	}
	if len(p.Reissue) == 0 && !slices.ContainsFunc(p.Items, func(i Item) bool { return i.Kind == KindUser && i.Effect != Note }) {
		line += ", no credential changes"
	}
	return append(out, line)
}

// Outcome returns the last line of a run, which says which servers enforce the policy. noServer is used if no server runs.
func (p *Plan) Outcome(noServer string) string {
	line := noServer
	if p.OnlyRead {
		return p.Policy + ": nothing to do, " + p.Target + " is as the policy says. No server was asked."
	}
	if n := len(p.Servers); n > 0 && p.Counted {
		line = fmt.Sprintf("applied on %d of %s: %s", n, textfmt.Count(n, "server"), Names(p.Servers))
	} else if n > 0 {
		line = "applied on " + Names(p.Servers) + "; there may be other servers"
	}
	if !p.Pending() && len(p.Servers) == 0 {
		return p.Policy + ": nothing to do. " + line
	} else if !p.Pending() {
		return p.Policy + ": nothing to do, " + line
	}
	return line
}

// Names lists three names and counts the rest.
func Names(names []string) string { return textfmt.Some(names, 3) }
