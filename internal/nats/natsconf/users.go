package natsconf

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
)

// The accounts that every server has.
const (
	GlobalAccount        = "$G"
	DefaultSystemAccount = "$SYS"
)

// User is an entry of a users list. It comes from the tree, because the server's options have no positions and are incomplete for a refused
// file.
type User struct {
	*Node
	ID          *Node  // the nkey or the user name
	Account     string // "" for the global account
	Permissions *Node  // the user's own or the default permissions; nil if there are none
}

// Accounts returns the entries of the accounts block or list. [AccountName] gives their names.
func (c *Config) Accounts() []*Node {
	all := c.Root.Get("accounts")
	if all == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(all.Children), func(n *Node) bool { return n.Used })
}

// AccountName returns the name of an entry of [Config.Accounts].
func AccountName(n *Node) string { return cmp.Or(n.Key, n.Text()) }

// Users returns the users of all accounts, then those of the authorization block.
func (c *Config) Users() (out []User) {
	add := func(block *Node, account string) {
		for _, n := range block.Get("users").Items() {
			id := n.Get("nkey")
			if id.Text() == "" {
				id = n.Get("user")
			}
			if id.Text() != "" {
				out = append(out, User{n, id, account, cmp.Or(n.Get("permissions"), block.Get("default_permissions"))})
			}
		}
	}
	for _, n := range c.Accounts() {
		add(n, n.Key)
	}
	add(c.Root.Get("authorization"), "")
	return out
}

// Subjects returns the allow and deny entries of "publish" or "subscribe".
func (u User) Subjects(direction string) (allow, deny []*Node) {
	n := u.Permissions.Get(direction)
	if n.IsBlock() {
		return n.Get("allow").Items(), n.Get("deny").Items()
	}
	return n.Items(), nil
}

// Responds reports whether the user has allow_responses. An empty publish allow list then allows nothing instead of everything.
func (u User) Responds() bool {
	n := u.Permissions.Get("allow_responses")
	return n.True() || n.IsBlock()
}

// Responses returns the user's allow_responses, or nil. A limit that is left out is zero.
func (u User) Responses() *jwt.ResponsePermission {
	if !u.Responds() {
		return nil
	}
	n := u.Permissions.Get("allow_responses")
	expires, _ := time.ParseDuration(n.Get("expires").Text()) // the server refuses a file with another text
	return &jwt.ResponsePermission{MaxMsgs: int(n.Get("max").Int()), Expires: expires}
}

// Types returns allowed_connection_types in upper case. It returns nil, which means all types, if one is unknown.
func (u User) Types() (out []string) {
	for _, n := range u.Get("allowed_connection_types").Items() {
		if n.Unset {
			return nil
		}
		out = append(out, strings.ToUpper(n.Text()))
	}
	return out
}

// SystemAccount returns the system account that the file names or defines, or "". no_system_account does not change it: that key only
// stops the server from creating one.
func (c *Config) SystemAccount() string {
	name := cmp.Or(c.Root.Get("system_account"), c.Root.Get("system")).Text()
	if name == "" && slices.ContainsFunc(c.Accounts(), func(n *Node) bool { return AccountName(n) == DefaultSystemAccount }) {
		return DefaultSystemAccount
	}
	return name
}

// Enabled reports whether the value of a jetstream key turns JetStream on.
func (n *Node) Enabled() bool {
	if n.IsBlock() {
		return n.Get("enabled") == nil || n.Get("enabled").True()
	}
	return n.True() || strings.HasPrefix(strings.ToLower(n.Text()), "enable")
}
