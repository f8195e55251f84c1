package nsc

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/found"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// planStores plans the streams and buckets. It logs in only to the accounts in which the policy has or had some.
func (r *rollout) planStores() (err error) {
	if r.stores, err = target.NewStores(r.Req, r.state, r.Plan(), r.Old); err != nil || len(r.Plan().With(apply.Refused)) > 0 {
		return err
	}
	var unasked []string
	idle := found.Idle(r.Req.Policy)
	for _, role := range r.Topology.Accounts {
		if idle[role] {
			unasked = append(unasked, role)
			continue
		}
		a := r.accountFor(role)
		needed, key := target.HasStores(r.Req.Policy, role), r.plainKey(a.stored)
		known := slices.ContainsFunc(sorted.Values(a.held), func(v version) bool { return v.token != "" })
		switch {
		case needed && r.servers == nil:
			r.skipStores("a server")
			return nil
		case needed && key == "":
			r.skipStores("a key of account " + a.name)
			if r.missing = r.stores.Refuse(r.noPlainKey(a, "streams and buckets")); r.Req.PlanOnly {
				return nil
			}
			return r.missing
		case !known || !a.stored.Limits.IsJSEnabled() || !r.stores.Concern(role):
			unasked = append(unasked, role)
		case key == "":
			unasked = append(unasked, role)
			r.stores.Unseen = append(r.stores.Unseen, role)
		}
	}
	if r.servers == nil {
		return nil
	}
	return r.compareStores(unasked)
}

// assessUnseen leaves out a plan that is refused for an account, since no store was looked at.
func (r *rollout) assessUnseen() error {
	if slices.ContainsFunc(r.Plan().Items, func(i apply.Item) bool { return i.Effect == apply.Refused && !i.AboutStore() }) {
		return nil
	}
	return r.stores.AssessUnseen(r.servers == nil)
}

// compareStores compares streams and buckets. It defers a failure to Conclude, so that an unavailable stream cannot block a revocation.
func (r *rollout) compareStores(unasked []string) error {
	link := r.servers.Links()[0]
	space := &provision.Space{Contract: r.Req.Policy, Topology: r.Topology, Name: r.state.Policy, Replicas: 1, Servers: len(link.Servers),
		Connect: r.dialAccount}
	r.stores.Site.Cluster = new(link.Pusher.ConnectedClusterName())
	keys := map[string]string{}
	for _, role := range r.Topology.Accounts {
		keys[role] = r.accountFor(role).stored.Subject
	}
	if link.Doctor != nil && len(link.Servers) > 1 {
		provision.SetComparison(space, func() (census.Comparison, error) {
			return census.Comparison{Conn: link.Doctor, Servers: sorted.Values(link.Servers), Accounts: keys}, nil
		})
	}
	err := r.stores.Compare(space, unasked)
	if err == nil || r.Old == nil || r.Req.Context.Err() != nil {
		return err
	}
	r.storesErr = fmt.Errorf("the grants are applied, but streams and buckets were not compared: %w", err)
	r.Plan().Warn(apply.Unmet, apply.KindPolicy, r.state.Policy, "streams and buckets are neither compared nor changed: "+err.Error())
	return nil
}

// skipStores lists the policy's stream and bucket changes as notes, without asking a server.
func (r *rollout) skipStores(lacking string) {
	r.Plan().Warn(apply.Note, apply.KindPolicy, r.state.Policy, "streams and buckets are neither compared nor changed without "+lacking)
	for _, item := range r.Diff {
		if item.AboutStore() {
			item.Effect = apply.Note
			r.Plan().Add(item)
		}
	}
}

// applyStores creates and updates streams and buckets. The servers only need to know the accounts, not their latest version.
func (r *rollout) applyStores() error {
	if err := r.stores.Apply(); err != nil {
		return cmp.Or(r.proveInForce("policy", "apply"), err)
	}
	return nil
}

// dialAccount connects with a short-lived credential of one of the tool's own profiles.
func (r *rollout) dialAccount(ctx context.Context, role, profile string, in compile.Input) (*provision.Conn, error) {
	signer, err := r.signer(jwtplan.SignerID{Account: role})
	if err != nil {
		return nil, err
	}
	policy := r.Req.Policy
	cred, err := r.Minter().Issue(credential.Order{Contract: policy, Topology: r.Topology, Profile: policy.Profiles[profile],
		Account: role, Input: in, After: signer.Revoked[jwt.All]}, signer.Issuer)
	if err != nil {
		return nil, err
	}
	login, err := connect.User(cred)
	if err != nil {
		return nil, err
	}
	url := r.servers.Links()[0].URL
	conn, err := provision.Dial(ctx, url, r.options(login)...)
	if err != nil {
		return nil, connect.NotConnected("server "+connect.Redacted(url), err, cred.ConnectBytes(clientName), r.Req.Policy.Broker.Margin)
	}
	return conn, nil
}
