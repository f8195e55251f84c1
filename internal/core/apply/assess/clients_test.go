package assess_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// permission reads entries with commas between them. A deny begins with "!".
func permission(text string) (p jwt.Permission) {
	for entry := range strings.SplitSeq(text, ",") {
		if denied, isDeny := strings.CutPrefix(entry, "!"); isDeny {
			p.Deny.Add(denied)
		} else {
			p.Allow.Add(entry)
		}
	}
	return p
}

// client has one subscription, which may name a queue, and a permission with marked edits.
func client(user, subscription, edited string) assess.Client {
	profile, _, _ := strings.Cut(user, ".")
	pattern, group, _ := strings.Cut(subscription, " ")
	had, has := versions(edited)
	return assess.Client{User: user, Profile: profile, Had: permission(had), Has: permission(has),
		Subscriptions: []subject.Entry{{Pattern: subject.Pattern(pattern), Queue: group}}}
}

func ends(profile, what string) string {
	const lasts = "; even after a revert, such a client may have to restart"
	return "note " + profile + ": ends the live subscription to " + what + lasts + " [stops " + profile + "]"
}

func TestSubscriptions(t *testing.T) {
	ended := lines{ends("p", "a.b of p.ann")}
	for _, c := range []struct {
		name, subscription, permission string
		mayNarrow                      bool
		want                           lines
	}{
		{"allow removed", "a.b", "x«,a.b|»", true, ended},
		{"another removed", "a.b", "a.b«,x|»", true, nil},
		{"allow added", "a.b", "a.b«|,x»", false, nil},
		{"first allow", "a.b", "«|x»", true, ended},
		{"last allow removed", "a.b", "«a.b|»", false, nil},
		{"wider than the new allow", "a.>", "«a.>|a.b»", true, lines{ends("p", "a.> of p.ann")}},
		{"within the new allow", "a.b", "«a.>|a.b»", true, nil},
		{"denied", "a.b", "a.>«|,!a.b»", true, ended},
		{"a part denied", "a.>", "a.>«|,!a.b»", true, lines{"note p: from live subscriptions, withholds a.b for p.ann [stops p]"}},
		{"a part denied already", "a.>", "a.>,!a.b", false, nil},
		{"another denied", "a.>", "a.>«|,!x»", true, nil},
		{"deny removed", "a.>", "a.>«,!a.b|»", false, nil},
		{"a queue is required", "a.b", "a.b«| q»", true, ended},
		{"in another queue", "a.b other", "a.b«| q»", true, ended},
		{"in that queue", "a.b q", "a.b«| q»", true, nil},
		{"a part denied to another queue", "a.> q", "a.>«|,!a.b other»", true, nil},
		{"made by the server", "$MQTT.sub.1", "«a|b»", true, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			ann := client("p.ann", c.subscription, c.permission)
			equal(t, c.mayNarrow, assess.MayNarrow(ann.Had, ann.Has))
			c.want.check(t, assess.Subscriptions("main", []assess.Client{ann}, nil))
		})
	}
}

func TestSubscriptionsOfSeveralClients(t *testing.T) {
	const edit = "x«,a,b|»"
	clients := []assess.Client{client("q.eve", "a", edit), client("p.bob", "b", edit), client("p.bob", "a", edit),
		client("p.ann", "a", edit), client("p.ann", "a", edit), client("p.joe", "x", edit)}
	want := lines{ends("p", "a of p.ann, p.bob; b of p.bob"), ends("q", "a of q.eve")}
	want.check(t, assess.Subscriptions("main", clients, nil))

	want = append(want, "note main: live subscriptions may end unnamed: n2 is silent")
	want.check(t, assess.Subscriptions("main", clients, errors.New("n2 is silent")))
}

func TestLimitsOfClients(t *testing.T) {
	limits := func(edit func(*jwt.UserPermissionLimits)) (l jwt.UserPermissionLimits) {
		l.Subs = jwt.NoLimit
		l.Payload = jwt.NoLimit
		edit(&l)
		return l
	}
	const out = "a connected client is disconnected and cannot log in again: ann from 192.0.2.7 [stops web]"
	for name, tt := range map[string]struct {
		edit func(*jwt.UserPermissionLimits)
		want lines
	}{
		"its network":     {func(l *jwt.UserPermissionLimits) { l.Src.Set("10.0.0.0/8,192.0.2.0/24") }, nil},
		"another network": {func(l *jwt.UserPermissionLimits) { l.Src.Set("10.0.0.0/8") }, lines{"note web: with the new source_networks, " + out}},
		"its type":        {func(l *jwt.UserPermissionLimits) { l.AllowedConnectionTypes.Add(jwt.ConnectionTypeStandard) }, nil},
		"another type": {func(l *jwt.UserPermissionLimits) { l.AllowedConnectionTypes.Add(jwt.ConnectionTypeMqtt) },
			lines{"note web: with the new connection_types, " + out}},
		"enough subscriptions": {func(l *jwt.UserPermissionLimits) { l.Subs = 2 }, nil},
		"too few": {func(l *jwt.UserPermissionLimits) { l.Subs = 1 },
			lines{"note web: with the lower max_subscriptions, a connected client loses subscriptions: ann has 2 [stops web]"}},
		"a payload": {func(l *jwt.UserPermissionLimits) { l.Payload = 9 },
			lines{"note web: with the lower max_payload, the server disconnects a client that sends more: ann [stops web]"}},
	} {
		t.Run(name, func(t *testing.T) {
			client := assess.Client{User: "ann", Profile: "web", IP: "192.0.2.7", Type: "nats", Subscriptions: []subject.Entry{{Pattern: "a"}, {Pattern: "b"}},
				Was: limits(func(*jwt.UserPermissionLimits) {}), Is: limits(tt.edit)}
			tt.want.check(t, assess.Subscriptions("main", []assess.Client{client}, nil))
		})
	}
}
