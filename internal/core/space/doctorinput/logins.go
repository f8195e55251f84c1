package doctorinput

import (
	"cmp"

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
		if limits := acc.Claims.Limits; limits.DisallowBearer && limits.LeafNodeConn == 0 {
			continue // the usual case, which needs no contract
		}
		logins := c.loginsOf(d, acc)
		if logins.MQTT {
			c.expect.MQTT, c.expect.MQTTDeclared = true, append(c.expect.MQTTDeclared, acc.Public)
		}
		if logins.Leaf {
			c.expect.LeafDeclared = append(c.expect.LeafDeclared, acc.Public)
		}
	}
}

// loginsOf returns the connection types that the contract of an account's space declares, or none if that does not load, so that the checks fail.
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
		return space.LoginsOf(ct, t, "") // "" means all accounts here
	}
	return space.LoginsOf(ct, t, cmp.Or(acc.Account, t.Accounts[0])) // the first account has the id ""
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

// addClients adds the space's listed users, its leftover consumers and the commands that repair it to the expectations. It also sets hasPlane.
func (c *Case) addClients(d *keydir.Dir, info keydir.SpaceInfo) error {
	name := c.req.Space
	listed, err := d.Roster(name)
	if err != nil {
		return err
	}
	c.expect.Users = listedUsers(jwtplan.Listed(listed, c.req.Contract))
	c.expect.Leftovers, _ = target.State{Home: record.Home(d.Path()), Policy: name}.LeftConsumers() // apply reports the error
	c.hasPlane = info.Plane
	remedies := &c.expect.Remedies
	remedies.Mints = true
	remedies.Provision = ProvisionCommand(c.req.Contract, name) + remedies.Reach
	if names, _ := d.Spaces(); len(names) > 1 { // addDirectory has just read them without error
		remedies.Reach = " --space " + name + remedies.Reach
	}
	return nil
}

// ProvisionCommand returns the command that brings the servers up to date with a space of the directory.
func ProvisionCommand(c *contract.Contract, name string) string {
	if c.Policy {
		return "cotalctl apply " + name + " --stored"
	}
	return "cotalctl provision space " + name
}

func listedUsers(listed []apply.Listed) []doctor.ListedUser {
	return slice.Map(listed, func(u apply.Listed) doctor.ListedUser { return doctor.ListedUser(u) })
}
