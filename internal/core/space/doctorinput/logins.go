package doctorinput

import (
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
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
		rec, err := record.Read(d.Path(), acc.Space)
		if err == nil {
			ct, t, err = record.Choice{}.Load(rec)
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

// profilesOf returns the kinds of client that a contract or policy is written for.
func profilesOf(c *contract.Contract, t *contract.Topology) (profiles []doctor.Profile) {
	for _, name := range contract.DeclaredProfiles(c) {
		p := c.Profiles[name]
		profiles = append(profiles, doctor.Profile{Name: name, Types: p.ConnectionTypes(), Account: t.Account(name, p.Home)})
	}
	seen := map[string]bool{}
	for _, found := range contract.AsFound(c) {
		if len(found.ConnectionTypes) > 0 && !seen[found.Profile] {
			seen[found.Profile] = true
			profiles = append(profiles, doctor.Profile{Name: found.Profile, Types: found.ConnectionTypes, AsFound: true})
		}
	}
	return profiles
}

// addClients adds who logs in to the directory's space, and the commands that repair it.
func (c *Case) addClients(d *keydir.Dir, info keydir.SpaceInfo) error {
	name := c.req.Space
	roster, err := d.Roster(name)
	if err != nil {
		return err
	}
	c.expect.Users = listedUsers(jwtplan.Listed(roster, c.req.Contract))
	c.expect.Leftovers, _ = target.State{Home: record.Home(d.Path()), Policy: name}.LeftConsumers() // apply reports the error
	c.hasPlane = info.Plane
	r := &c.expect.Remedies
	r.Mints = true
	r.Provision = ProvisionCommand(c.req.Contract, name) + r.Reach
	if names, _ := d.Spaces(); len(names) > 1 { // they have just been read
		r.Reach = " --space " + name + r.Reach
	}
	return nil
}

// ProvisionCommand returns the command that brings servers to what a directory has for a space.
func ProvisionCommand(c *contract.Contract, name string) string {
	if c.Policy {
		return "cotalctl apply " + name + " --stored"
	}
	return "cotalctl provision space " + name
}

func listedUsers(listed []apply.Listed) []doctor.ListedUser {
	return slice.Map(listed, func(u apply.Listed) doctor.ListedUser { return doctor.ListedUser(u) })
}
