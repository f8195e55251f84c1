package doctorinput

import (
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// declareLogins tells the doctor which accounts may have MQTT clients or leaf nodes. It covers all spaces, since they share listeners. It
// reads the contracts, and not the account JWTs, which another program may have changed.
func (c *Case) declareLogins(d *keydir.Dir, accounts []*keydir.Account) {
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
func (c *Case) loginsOf(d *keydir.Dir, acc *keydir.Account) space.Logins {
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
	if acc.Account == keydir.CalloutAccount && acc.Claims.HasExternalAuthorization() { // logins to any account pass through it
		return space.LoginsOf(ct, t, "")
	}
	if acc.Account == "" {
		return space.LoginsOf(ct, t, t.Accounts[0])
	}
	return space.LoginsOf(ct, t, acc.Account)
}
