package assess

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Client is a connection whose user stays admitted.
type Client struct {
	User, Profile string
	Subscriptions []subject.Entry
	Had, Has      jwt.Permission // to subscribe, before and after the change
	Release       string         // the version of its server
}

// MayNarrow is false if a permission, or a template for one, keeps all that it allows.
func MayNarrow(had, has jwt.Permission) bool {
	exceeds := func(a, b jwt.StringList) bool {
		return slices.ContainsFunc(a, func(entry string) bool { return !b.Contains(entry) })
	}
	return len(has.Allow) > 0 && (len(had.Allow) == 0 || exceeds(had.Allow, has.Allow)) || exceeds(has.Deny, had.Deny)
}

// Subscriptions names the live subscriptions that end, or that a new deny takes messages from. unseen is why some clients may be missing.
func Subscriptions(account string, clients []Client, unseen error) (items []apply.Item) {
	if unseen != nil {
		const text = "live subscriptions may end unnamed"
		items = append(items, apply.Item{Mark: apply.Look, Kind: apply.KindAccount, Name: account, Effect: apply.Note, Text: text,
			Measured: text + ": " + unseen.Error()})
	}
	byProfile := slice.Group(clients, func(c Client) string { return c.Profile })
	for _, profile := range sorted.Keys(byProfile) {
		ended := map[string][]string{} // the users, by subject
		thinned := map[string][]string{}
		for _, c := range byProfile[profile] {
			had := inventory.NewPowers(jwt.Permissions{Sub: c.Had}).On(c.Release)
			has := inventory.NewPowers(jwt.Permissions{Sub: c.Has}).On(c.Release)
			for _, sub := range c.Subscriptions {
				if !had.CanSubscribe(string(sub.Pattern), sub.Queue).Allowed { // the server has made it without asking
					continue
				}
				if !has.CanSubscribe(string(sub.Pattern), sub.Queue).Allowed {
					ended[string(sub.Pattern)] = append(ended[string(sub.Pattern)], c.User)
				} else if deny := withheld(sub, had.Sub, has.Sub); deny != "" {
					thinned[string(deny)] = append(thinned[string(deny)], c.User)
				}
			}
		}
		if len(ended) > 0 {
			const lasts = "; even after a revert, such a client may have to restart"
			items = append(items, live(profile, "ends live subscriptions", "ends the live subscription to "+listed(ended, " of ")+lasts))
		}
		if len(thinned) > 0 {
			items = append(items, live(profile, "withholds messages", "from live subscriptions, withholds "+listed(thinned, " for ")))
		}
	}
	return items
}

// withheld returns a part of a subscription that is denied from now on, or "".
func withheld(sub subject.Entry, had, has subject.List) subject.Pattern {
	denies := slice.Filter(has.Deny, func(e subject.Entry) bool { return e.Queue == "" || e.Queue == sub.Queue })
	return resources.Uncovered(subject.Common(patterns(denies), sub.Pattern), patterns(had.Deny))
}

func listed(users map[string][]string, of string) string {
	each := slice.Map(sorted.Keys(users), func(s string) string { return s + of + textfmt.Some(sorted.Set(users[s]), mostNames) })
	if more := len(each) - mostNames; more > 0 {
		each = append(each[:mostNames], fmt.Sprint("and ", more, " more"))
	}
	return strings.Join(each, "; ")
}

func live(profile, text, measured string) apply.Item {
	return apply.Item{Mark: apply.Look, Kind: apply.KindProfile, Name: profile, Effect: apply.Note, Text: text, Measured: measured, Stops: profile}
}
