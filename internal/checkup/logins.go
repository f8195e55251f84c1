package checkup

import (
	"github.com/cotalctl/cotalctl/internal/space"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// declareLogins tells the doctor which accounts may have MQTT clients or leaf nodes. A listener serves all spaces, so every space counts.
// The contract decides, because another program may have changed the account's JWT.
func (c *Case) declareLogins(d *trust.Dir, accounts []*trust.Account) {
	for _, acc := range accounts {
		if l := acc.Claims.Limits; l.DisallowBearer && l.LeafNodeConn == 0 {
			continue // the usual case, which needs no contract
		}
		l := c.loginsOf(d, acc)
		if l.MQTT {
			c.expect.MQTT, c.expect.MQTTDeclared = true, append(c.expect.MQTTDeclared, acc.Public)
		}
		if l.Leaf {
			c.expect.LeafDeclared = append(c.expect.LeafDeclared, acc.Public)
		}
	}
}

// loginsOf returns the connection types that the contract of an account's space declares. If the contract cannot be loaded it returns none,
// so the checks fail.
func (c *Case) loginsOf(d *trust.Dir, acc *trust.Account) space.Logins {
	ct, t := c.req.Contract, c.req.Topology
	if acc.Space != c.req.Space {
		record, err := space.Recorded(d.Path(), acc.Space)
		if err == nil {
			ct, t, err = space.Choice{}.Load(record)
		}
		if err != nil {
			return space.Logins{}
		}
	}
	if acc.Account == trust.CalloutAccount && acc.Claims.HasExternalAuthorization() { // logins to any account pass through it
		return space.LoginsOf(ct, t, "")
	}
	if acc.Account == "" {
		return space.LoginsOf(ct, t, t.Accounts[0])
	}
	return space.LoginsOf(ct, t, acc.Account)
}
