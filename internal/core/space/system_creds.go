package space

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// RoleSubjects are the subjects that a role's system credential must be allowed to publish to.
var RoleSubjects = map[string][]string{
	contract.RolePushClaims: {"$SYS.REQ.CLAIMS.UPDATE", "$SYS.REQ.ACCOUNT.X.CLAIMS.LOOKUP"},
	contract.RoleDoctor:     {"$SYS.REQ.SERVER.PING.VARZ", "$SYS.REQ.SERVER.PING.STATSZ"},
}

// noSpace stands for a space's name where the directory as a whole is meant: its system account, its files of creds/ or its servers.
const noSpace = ""

// SystemCreds returns the path of the system credential for a role. The files in creds/ may come from another contract with other profile
// names. In that case any credential with the role's permissions is used.
func SystemCreds(d *keydir.Dir, c *contract.Contract, role string) (string, error) {
	path, err := d.Creds(noSpace, c.Roles[role])
	if !errors.Is(err, keydir.ErrNotFound) || RoleSubjects[role] == nil {
		return path, err
	}
	name, other := credsForRole(d, role)
	if other != nil {
		return "", errors.Join(err, other)
	}
	return d.Creds(noSpace, name)
}

func credsForRole(d *keydir.Dir, role string) (string, error) {
	name, err := credsForSubjects(d, RoleSubjects[role])
	if name == "" && err == nil {
		err = fmt.Errorf("no system credential in %s has the permissions of the role %s", show.Path(d.Path()), role)
	}
	return name, err
}

// SystemCredsFor returns the path of a system credential that may publish to all the subjects, or "".
func SystemCredsFor(d *keydir.Dir, subjects []string) (string, error) {
	name, err := credsForSubjects(d, subjects)
	if name == "" {
		return "", err
	}
	return d.Creds(noSpace, name)
}

func credsForSubjects(d *keydir.Dir, subjects []string) (string, error) {
	names, err := d.ListCreds(noSpace)
	if err != nil {
		return "", err
	}
	for _, name := range names {
		path, err := d.Creds(noSpace, name)
		if err != nil {
			return "", err
		}
		data, err := source.ReadFile(path)
		if err != nil {
			return "", err
		}
		cred, err := mint.ReadCreds(data)
		if err != nil {
			return "", fmt.Errorf("%s: %w", show.Path(path), err)
		}
		pub := cred.Claims.Pub
		may, _ := subject.Read(subject.Texts{Allow: pub.Allow, Deny: pub.Deny}, subject.Texts{})
		denied := func(to string) bool { return !may.CanPublish(to).Allowed }
		if !slices.ContainsFunc(subjects, denied) {
			return name, nil
		}
	}
	return "", nil
}

// SystemMinter mints the files of creds/ with a signing key of the system account, and returns their texts by profile name.
type SystemMinter = func(keydir.SystemIssuer) (map[string][]byte, error)

// SystemProfiles returns the order to mint each credential that a contract has in creds/, by profile name.
func SystemProfiles(c *contract.Contract, t *contract.Topology, space string) map[string]credential.Order {
	out := map[string]credential.Order{}
	for _, p := range c.Profiles {
		if record.MintedWithDirectory(c, t, p) {
			out[p.Name] = credential.Order{Contract: c, Topology: t, Profile: p,
				Input: compile.Input{Values: map[string]any{compile.SpaceParam: space}}}
		}
	}
	return out
}

// MintSystem returns the callback that mints the files of creds/ for a new directory. The seed of their signing key is then discarded.
func (e *Env) MintSystem(c *contract.Contract, t *contract.Topology, space string) SystemMinter {
	return MintSystem(e, SystemProfiles(c, t, space))
}

// MintSystem returns the callback that mints one system credential for each order.
func MintSystem(e *Env, orders map[string]credential.Order) SystemMinter {
	return func(sys keydir.SystemIssuer) (map[string][]byte, error) {
		issuer, err := credential.IssuerFrom(sys.Key, sys.Account)
		if err != nil {
			return nil, err
		}
		out := map[string][]byte{}
		for _, name := range sorted.Keys(orders) {
			cred, err := e.Minter().Issue(orders[name], issuer)
			if err != nil {
				return nil, fmt.Errorf("profile %s: %w", name, err)
			}
			if out[name], err = cred.Creds(); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
}

// AddPlaneCreds mints the system credentials that a space's plane needs and the directory lacks. A directory has only the credentials of its first
// contract, and a backup has none. A throwaway key signs the files first; the renewal then signs them for the servers.
func AddPlaneCreds(s *Space) error {
	present, err := s.Dir.ListCreds(noSpace)
	if err != nil || !s.Info.Plane {
		return err
	}
	missing := SystemProfiles(s.Contract, s.Topology, s.Name)
	maps.DeleteFunc(missing, func(name string, _ credential.Order) bool { return slices.Contains(present, name) })
	key, err := keydir.SystemSigner(s.Dir, s.Env.Rand)
	if err != nil {
		return err
	}
	defer key.Wipe()
	texts, err := MintSystem(s.Env, missing)(keydir.SystemIssuer{Account: s.Dir.SystemAccount(), Key: key})
	for _, name := range sorted.Keys(texts) {
		err = cmp.Or(err, keydir.AddSystemCreds(s.Dir, name, texts[name]))
	}
	if err != nil {
		return err
	}
	defer s.Writer().DropReadings() // the renewal changes the servers' JWT of the system account
	return s.Servers.renewal().run(onlyIfDue)
}
