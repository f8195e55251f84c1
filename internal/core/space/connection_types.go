package space

import (
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Logins says whether an account needs MQTT or leaf node logins. An account refuses both unless one of its profiles needs them.
// An MQTT client cannot sign the server's nonce, so its JWT is a bearer token, and [contract.Profile.Bearer] means that a profile uses MQTT.
type Logins struct{ MQTT, Leaf bool }

// allAccounts makes [LoginsOf] look at every account.
const allAccounts = ""

// LoginsOf returns the kinds of login that an account's profiles need. An empty account means all accounts.
func LoginsOf(c *contract.Contract, t *contract.Topology, account string) Logins {
	var l Logins
	for _, p := range c.Profiles {
		if !p.Bearer() && !p.Leaf() {
			continue
		}
		if account == allAccounts || slices.Contains(compile.Accounts(c, t, p), account) {
			l = l.with(p)
		}
	}
	return l
}

func (l Logins) with(p *contract.Profile) Logins {
	return Logins{l.MQTT || p.Bearer(), l.Leaf || p.Leaf()}
}

// allow enables these logins in the claims. Claims are rebuilt with both disabled, so a kind that no profile needs is disabled again.
func (l Logins) allow(claims *jwt.AccountClaims) {
	if l.MQTT {
		claims.Limits.DisallowBearer = false
	}
	if l.Leaf {
		claims.Limits.LeafNodeConn = jwt.NoLimit
	}
}

// checkLogins fails if the account does not allow the profile's connection types yet.
func checkLogins(p *contract.Profile, acc *keydir.Account) error {
	mqttRefused := p.Bearer() && acc.Claims.Limits.DisallowBearer
	leafRefused := p.Leaf() && acc.Claims.Limits.LeafNodeConn == 0
	if mqttRefused || leafRefused {
		return exit.Refused(fmt.Errorf("account %s does not allow the connection types of profile %s", acc.Name, p.Name),
			"bring it up to date: cotalctl provision space "+acc.Space)
	}
	return nil
}

// NoteListeners prints a note for each profile that needs a listener which o does not open.
func (h *Hosted) NoteListeners(env *Env, o keydir.ServerOptions) {
	for _, s := range h.spaces {
		for _, lack := range LackedListeners(s.contract, s.Space, o.WebSocket != "", o.MQTT != "", o.LeafNodes != "") {
			fmt.Fprintln(env.Notes, "cotalctl: note: "+lack)
		}
	}
}

// LackedListeners returns a message for each listener that a contract needs and that is not open. The booleans say which listeners are open.
func LackedListeners(c *contract.Contract, space string, webSocket, mqtt, leaf bool) (lacks []string) {
	for _, p := range sorted.Values(c.Profiles) {
		note := func(needed, open bool, kind, flag string) {
			if needed && !open {
				lacks = append(lacks, fmt.Sprintf("profile %s of space %s needs %s listener: add %s", p.Name, space, kind, flag))
			}
		}
		onlyWebSocket := !p.ConnectsVia(contract.ViaStandard, contract.ViaMQTT, contract.ViaLeaf)
		note(onlyWebSocket, webSocket, "a WebSocket", "--websocket 127.0.0.1:8080")
		note(p.Bearer(), mqtt, "an MQTT", "--mqtt 127.0.0.1:1883")
		note(p.Leaf(), leaf, "a leaf node", "--leafnodes 127.0.0.1:7422")
	}
	return lacks
}
