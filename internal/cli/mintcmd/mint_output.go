package mintcmd

import (
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/minting"
)

// inboxLines set the inbox prefix in the common client libraries.
const inboxLines = `  Go          nats.CustomInboxPrefix(%[1]q)
  JavaScript  inboxPrefix: %[1]q
  Python      inbox_prefix=%[1]q
`

// report prints what was minted and how to connect with it.
func (c *MintCmd) report(a *app.App, m *minting.Minted) {
	file, expires := show.Path(c.Out), textfmt.Stamp(time.Unix(m.Expires, 0))
	if mint.Unlimited(m.IssuedAt, m.Expires) {
		expires = contract.Never
	}
	if m.Policy {
		app.PrintLines(a.Stdout, fmt.Sprintf("%s: %s of policy %s, user %s, expires %s", file, m.Name, m.Space, m.PublicKey, expires))
	} else {
		app.PrintLines(a.Stdout, fmt.Sprintf("%s: %s of space %s, user %s, expires %s, jwt %d bytes, connect %d bytes", file, m.Profile, m.Space,
			m.PublicKey, expires, len(m.JWT), m.ConnectBytes("")))
	}
	c.PrintTokens(a.Stdout)
	if m.Inbox != "" && m.Of.ConnectsVia(contract.ViaStandard, contract.ViaWebSocket) {
		fmt.Fprintf(a.Stdout, "connect with the inbox prefix %s\n", m.Inbox)
		if m.Policy {
			fmt.Fprintf(a.Stdout, inboxLines, m.Inbox)
		}
	}
	for _, consumer := range m.Consumers {
		verb, filter := "use", ""
		if consumer.Create {
			verb = "create"
		}
		if consumer.Filter != "" {
			filter = " with the filter " + consumer.Filter
		}
		fmt.Fprintf(a.Stdout, "on stream %s, %s the consumer %s%s\n", consumer.Stream, verb, consumer.Name, filter)
	}
	if m.Of.Bearer() {
		app.PrintLines(a.Stdout, fmt.Sprintf("over MQTT, log in with the user name %s; the password is the JWT, line 2 of %s", m.Name, file))
	}
	if m.Of.Leaf() {
		fmt.Fprintf(a.Stdout, "in the leaf node's configuration: leafnodes {remotes: [{url: \"nats-leaf://HOST:7422\", credentials: %q}]}\n", file)
	}
}

// reportNext prints the commands to run before the credential works. If there are none, it prints the command that shows its permissions.
func (c *MintCmd) reportNext(a *app.App, m *minting.Minted) {
	for _, other := range m.Others {
		fmt.Fprintf(a.Stderr, "cotalctl: note: %s also has permissions in account %s: mint a second credential with --account %s\n", m.Profile, other, other)
	}
	if lifecycle := m.ToProvision(); lifecycle != "" {
		a.Next("its %s is the user key; create its durables with cotalctl provision %s --set %[1]s=%[3]s and the same parameters",
			contract.KeyParam(m.Of), lifecycle, m.PublicKey)
		return
	}
	a.Next("to see what it allows, run cotalctl explain %s%s", show.Arg(c.Out), a.Repeat("dir", "space"))
}
