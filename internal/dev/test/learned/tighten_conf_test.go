//go:build integration

package learned_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

// confTarget is a configuration with the user, a peer and a bystander.
type confTarget struct {
	world
	account string
	login   raw.Login
}

func newConfTarget(w world, d drawer, p jwt.Permissions, shared string) target {
	c := &confTarget{w, d.pick("APP", global), raw.Login{Name: "app", User: "app", Password: d.pick("secret", "s3 #cret}")}}
	fields := []string{"user: app", "password: " + strconv.Quote(c.login.Password)}
	if d.percent(30) {
		key := must.Get(nkeys.FromRawSeed(nkeys.PrefixByteUser, []byte(d.letters("abcdef", 32))))
		c.login = raw.Login{Name: "app", NKey: must.Get(key.PublicKey()), Sign: key.Sign}
		fields = []string{"nkey: " + c.login.NKey}
	}
	if types := d.connectionTypes(); len(types) > 0 {
		fields = append(fields, "allowed_connection_types: "+d.enclose("[]", types))
	}
	text := "# the shop\nlisten: \"127.0.0.1:-1\"\njetstream {}\n"
	var block []string
	switch own := d.permissionsText(p); d.IntN(7) {
	case 0, 1:
		block = append(block, "default_permissions: "+own)
	case 2:
		text += "RIGHTS = " + own + "\n"
		fields = append(fields, "permissions: $RIGHTS")
	case 3:
		block = append(block, "default_permissions: "+d.permissionsText(d.permissions(shared)))
		fields = append(fields, "permissions: "+own)
	default:
		if own != "{}" {
			fields = append(fields, "permissions: "+own)
		}
	}
	users := []string{`{user: peer, password: secret, permissions: {publish: ">"}}`, "{user: web, password: secret}"}
	users = slices.Insert(users, d.IntN(3), d.enclose("{}", fields))
	block = append(block, "users: "+d.enclose("[]", users))
	if c.account == global {
		text += "authorization " + d.enclose("{}", block) + "\n"
	} else {
		text += "accounts {\nAPP " + d.enclose("{}", append(block, "jetstream: enabled")) + "\n"
		text += d.pick("}\n", "SYS {users: [{user: ops, password: secret}]}\n}\nsystem_account: SYS\n")
	}
	w.write("nats.conf", strings.ReplaceAll(text, "\n", d.pick("\n", "\n", "\n", "\r\n")))
	return c
}

// enclose writes items between two brackets, on one line or on several.
func (d drawer) enclose(brackets string, items []string) string {
	if len(items) == 0 || d.percent(50) {
		return brackets[:1] + strings.Join(items, ", ") + brackets[1:]
	}
	text := brackets[:1] + "\n"
	for _, item := range items {
		text += "  " + strings.ReplaceAll(item, "\n", "\n  ") + d.pick("", "", "", " # {why]", "\n  // a note") + "\n"
	}
	return text + brackets[1:]
}

func (d drawer) permissionsText(p jwt.Permissions) string {
	fields := slices.Concat(d.directionText("publish", p.Pub), d.directionText("subscribe", p.Sub))
	if p.Resp == nil {
		return d.enclose("{}", fields)
	}
	var limits []string
	if p.Resp.MaxMsgs != 0 {
		limits = append(limits, fmt.Sprint("max: ", p.Resp.MaxMsgs))
	}
	if p.Resp.Expires != 0 {
		limits = append(limits, fmt.Sprintf("expires: %q", p.Resp.Expires))
	}
	value := "true"
	if limits != nil {
		value = d.enclose("{}", limits)
	}
	return d.enclose("{}", append(fields, "allow_responses: "+value))
}

func (d drawer) directionText(key string, p jwt.Permission) []string {
	list := func(entries []string) string { return d.enclose("[]", slice.Map(entries, strconv.Quote)) }
	var lists []string
	if p.Allow != nil {
		lists = append(lists, "allow: "+list(p.Allow))
	}
	switch {
	case p.Deny != nil:
		lists = append(lists, "deny: "+list(p.Deny))
	case p.Allow == nil:
		return nil
	case d.percent(50):
		return []string{key + " = " + list(p.Allow)}
	}
	return []string{key + ": " + d.enclose("{}", lists)}
}

func (c *confTarget) source() string { return c.path("nats.conf") }
func (c *confTarget) String() string { return c.read("nats.conf") }

// handOver has nothing to do, because the login keeps its secret.
func (c *confTarget) handOver() bool { return false }

func (c *confTarget) label() string {
	if c.login.NKey != "" {
		return c.account + "/nkey:" + c.login.NKey
	}
	return c.account + "/user:app"
}

func (c *confTarget) aim(cmd *applycmd.ApplyCmd) {
	cmd.Conf = c.source()
	cmd.Offline = true
}

func (c *confTarget) load() *oracle {
	opts := natstest.Must(server.ProcessConfigFile(c.source()))(c.t)
	o := &oracle{t: c.t, user: c.login, peer: raw.Login{Name: "peer", User: "peer", Password: "secret"}}
	for _, u := range opts.Users {
		switch u.Username {
		case c.login.User:
			o.describe(u.Permissions, u.AllowedConnectionTypes)
		case "web":
			o.terms.Bystander = u.Permissions
		}
	}
	for _, u := range opts.Nkeys {
		if u.Nkey == c.login.NKey {
			o.describe(u.Permissions, u.AllowedConnectionTypes)
		}
	}
	o.start(opts)
	return o
}

func (o *oracle) describe(p *server.Permissions, types map[string]struct{}) {
	o.types = sorted.Keys(types)
	if p == nil {
		return
	}
	o.terms.Responses = p.Response
	for _, lists := range []*server.SubjectPermission{p.Publish, p.Subscribe} {
		if lists != nil {
			o.entries = slices.Concat(o.entries, lists.Allow, lists.Deny)
		}
	}
}
