package assess

import (
	"fmt"
	"net/netip"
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

	IP, Type string // its address, and the server's word for how it has connected
	// Was and Is are the limits of its login, before and after the change.
	Was, Is jwt.UserPermissionLimits
}

// MayLockOut is false if the limits of a login keep admitting all that they do.
func MayLockOut(was, is jwt.UserPermissionLimits) bool {
	otherPlaces := !slices.Equal(was.Src, is.Src) || !slices.Equal(was.AllowedConnectionTypes, is.AllowedConnectionTypes)
	return otherPlaces || isLower(was.Subs, is.Subs) || isLower(was.Payload, is.Payload)
}

// isLower compares limits, of which a negative one and 0 stand for none.
func isLower(was, is int64) bool { return is > 0 && (was <= 0 || is < was) }

// connectionTypes has the types that a client may be of. A server does not tell whether MQTT runs over WebSocket.
var connectionTypes = map[string][]string{
	"nats":      {jwt.ConnectionTypeStandard},
	"websocket": {jwt.ConnectionTypeWebsocket},
	"mqtt":      {jwt.ConnectionTypeMqtt, jwt.ConnectionTypeMqttWS},
}

// LockedOut returns the key of the profile by which the server refuses the client after the change, or "".
func (c Client) LockedOut() string {
	address, _ := netip.ParseAddr(c.IP) // no network has an invalid one
	admits := func(network string) bool {
		block, err := netip.ParsePrefix(network)
		return err == nil && block.Contains(address.Unmap().WithZone(""))
	}
	types := c.Is.AllowedConnectionTypes
	switch {
	case len(c.Is.Src) > 0 && !slices.ContainsFunc(c.Is.Src, admits):
		return "source_networks"
	case len(types) > 0 && connectionTypes[c.Type] != nil && !slices.ContainsFunc(connectionTypes[c.Type], types.Contains):
		return "connection_types"
	}
	return ""
}

// limited names the clients of a profile for which a limit of their login stops something.
func limited(profile string, clients []Client) (items []apply.Item) {
	out := map[string][]string{} // the users, by the key that refuses them
	var crowded, bulky []string
	for _, c := range clients {
		switch key := c.LockedOut(); {
		case key != "":
			out[key] = append(out[key], c.User+" from "+c.IP)
			continue
		case isLower(c.Was.Subs, c.Is.Subs) && int64(len(c.Subscriptions)) > c.Is.Subs:
			crowded = append(crowded, fmt.Sprint(c.User, " has ", len(c.Subscriptions)))
		}
		if isLower(c.Was.Payload, c.Is.Payload) {
			bulky = append(bulky, c.User)
		}
	}
	add := func(text string, users []string) {
		if users != nil {
			items = append(items, live(profile, text, text+": "+textfmt.Some(sorted.Set(users), mostNames)))
		}
	}
	for _, key := range sorted.Keys(out) {
		add("with the new "+key+", a connected client is disconnected and cannot log in again", out[key])
	}
	add("with the lower max_subscriptions, a connected client loses subscriptions", crowded)
	add("with the lower max_payload, the server disconnects a client that sends more", bulky)
	return items
}

// MayNarrow is false if a permission, or a template for one, keeps all that it allows.
func MayNarrow(had, has jwt.Permission) bool {
	exceeds := func(a, b jwt.StringList) bool {
		return slices.ContainsFunc(a, func(entry string) bool { return !b.Contains(entry) })
	}
	return len(has.Allow) > 0 && (len(had.Allow) == 0 || exceeds(had.Allow, has.Allow)) || exceeds(has.Deny, had.Deny)
}

// Subscriptions names the live subscriptions that end or lose messages to a new deny, and the clients that a limit stops. unseen is why
// some clients may be missing.
func Subscriptions(account string, clients []Client, unseen error) (items []apply.Item) {
	if unseen != nil {
		const text = "live subscriptions may end unnamed"
		items = append(items, apply.Item{Mark: apply.Look, Kind: apply.KindAccount, Name: account, Effect: apply.Note, Text: text,
			Measured: text + ": " + unseen.Error()})
	}
	byProfile := slice.Group(clients, func(c Client) string { return c.Profile })
	for _, profile := range sorted.Keys(byProfile) {
		items = append(items, limited(profile, byProfile[profile])...)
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
