package servicehandle

import (
	"context"
	"maps"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/revoke"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Resident is a service handle: a space opened by a long-running service. It locks the directory only for edits, rereads the signing key for each
// credential, and is safe for concurrent use.
type Resident struct {
	Name     string
	Dir      *keydir.Dir
	Contract *contract.Contract
	Topology *contract.Topology

	env     space.Env
	req     space.Request
	record  record.Record
	version string // the contract's version, if the space stores the contract
}

// Open opens a provisioned space. The request must name the servers. If the space is being moved or restored, or has moved, the error wraps
// [record.ErrMigrating].
func Open(env *space.Env, req space.Request) (r *Resident, err error) {
	r = &Resident{env: space.ForService(env), req: req}
	if r.Dir, r.record, err = record.Open(req.Dir, req.Name); err != nil {
		return nil, err
	}
	facts := condition.Facts{Dir: r.Dir, Spaces: []record.Record{r.record}, Resumes: req.Away} // req.Away accepts a space that is migrating
	if err := condition.Check(facts, condition.Sign, env.Notes); err != nil {
		return nil, err
	}
	r.Name, r.req.Name = r.record.Space, r.record.Space
	r.Contract, r.Topology, r.version, err = space.LoadProvisioned(env, req.Choice, r.record)
	return r, err
}

func (r *Resident) envWith(ctx context.Context) *space.Env {
	env := r.env
	env.Context = ctx
	return &env
}

func (r *Resident) loaded() record.Loaded {
	return record.Loaded{Name: r.Name, Dir: r.Dir, Info: r.record.SpaceInfo, Contract: r.Contract, Topology: r.Topology, Version: r.version}
}

func (r *Resident) dialer(ctx context.Context) *space.Dialer {
	return space.NewDialer(r.envWith(ctx), r.loaded(), r.req)
}

func (r *Resident) input(values map[string]any) compile.Input {
	in := compile.Input{Values: map[string]any{}, Pos: map[string]problem.Pos{}}
	maps.Copy(in.Values, values)
	in.Values[compile.SpaceParam] = r.Name
	return in
}

// Holders returns the object that creates and deletes the records and durables of one kind of user, such as [record.Principal].
func (r *Resident) Holders(lifecycle string) provision.Holders {
	s := r.loaded()
	target := s.ForProvision()
	target.Connect = func(ctx context.Context, account, profile string, in compile.Input) (*provision.Conn, error) {
		return r.dialer(ctx).Connect(ctx, account, profile, in)
	}
	mintable := func(in compile.Input) error { return space.Mintable(&r.env, s, lifecycle, in) }
	return provision.Holders{Space: target, Lifecycle: lifecycle, Mintable: mintable}
}

// Revoke revokes users in their accounts, and fails unless every server has the revocation.
func (r *Resident) Revoke(ctx context.Context, records []keydir.Issued) error {
	s, err := space.Open(r.envWith(ctx), space.OnAllServers(r.req), space.ToRevoke)
	if err != nil {
		return err
	}
	defer s.Close()
	return revoke.Credentials(s, records)
}

// Edit calls change on the space's record with the directory locked, and stores the result.
func (r *Resident) Edit(ctx context.Context, change func(*keydir.SpaceInfo) error) error {
	return space.Edit(r.envWith(ctx), r.Dir.Path(), r.req.Timeout, func(d *keydir.Dir) error {
		info, err := d.Space(r.Name)
		if err != nil {
			return err
		}
		if err := change(&info); err != nil {
			return err
		}
		_, err = d.WriteSpace(r.Name, info)
		return err
	})
}

// Outdated reports whether the space has been provisioned with another contract since it was opened.
func (r *Resident) Outdated() bool {
	opened := record.VersionOr(r.version, r.record.Contract) // the version of a built-in contract is its name
	stored, err := keydir.ContractsOf(r.record.Dir, r.Name)
	if err != nil || stored.Current == "" { // the current version is not known
		return false
	}
	if stored.Current == opened {
		return false
	}
	rec, err := record.ReadIn(r.Dir, r.record.Dir, r.Name) // provisioning writes the record last, so the record decides
	if err != nil {
		return false
	}
	version, err := record.StoredVersion(rec)
	return err == nil && record.VersionOr(version, rec.Contract) != opened
}
