package conf

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/apply/target"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/provision"
)

// hasStores reports whether a policy, which may be nil, declares a stream or bucket in an account of these servers.
func hasStores(c *contract.Contract, account string) bool {
	if c == nil {
		return false
	}
	topology, _ := c.Topology("")
	return slices.ContainsFunc(contract.Sorted(c.Resources), func(res *contract.Resource) bool {
		return res.Domain == "" && topology.Account(res.ID, res.Home) == account
	})
}

// compareStores adds to a plan how the server at a URL differs. Accounts without stores are not asked: they may lack JetStream.
func (r *rollout) compareStores(plan *apply.Plan, url string) (*target.Stores, error) {
	stores := &target.Stores{Plan: plan, Old: r.old, Space: &provision.Space{
		Contract: r.Policy, Topology: r.topology, Name: r.Policy.Name, Adopt: r.Adopt, Replicas: 1, Servers: len(r.servers),
		Connect: func(_ context.Context, account, _ string, _ compile.Input) (*provision.Conn, error) {
			return r.dial(url, r.accounts[account])
		}}}
	unasked := slices.DeleteFunc(slices.Clone(r.topology.Accounts), func(name string) bool {
		return r.rec.Accounts[name] == r.accounts[name] && (hasStores(r.Policy, name) || hasStores(r.old, name))
	})
	err := stores.Compare(r.Context, unasked)
	if errors.Is(err, nats.ErrNoResponders) {
		if len(r.Policy.Resources) == 0 { // only the last policy had stores, and they were never made
			return stores, stores.Compare(r.Context, r.topology.Accounts)
		}
		err = fmt.Errorf("JetStream is not enabled on the server: %w", err)
	}
	return stores, err
}

// planStores shows only the file's changes until a server admits the tool's login. A fault of JetStream must not keep grants from
// being taken away, so it fails the run only after the reload.
func (r *rollout) planStores() error {
	if url := r.serverThat(func(s server) bool { return s.admits }); url != "" {
		stores, err := r.compareStores(r.plan, url)
		if stores.Close(); err == nil || r.change == nil && len(r.lacking()) == 0 {
			return err
		}
	}
	for _, item := range apply.Diff(r.old, r.Policy) {
		if item.Kind == apply.KindPolicy || item.Kind == apply.KindProfile {
			continue
		}
		if item.Mark == apply.Remove && item.Text == "" {
			item.Mark, item.Text = apply.Look, "no longer in the policy: not deleted"
		}
		r.items = append(r.items, item)
	}
	if len(r.Policy.Resources) > 0 {
		r.warn(apply.Note, "streams and buckets are compared and made once a server has loaded this configuration")
	}
	return nil
}

// applyStores compares again, now with the new grants of the tool's login. It stops at a risk that the plan did not show.
func (r *rollout) applyStores() error {
	url := r.serverThat(func(s server) bool { return s.holds })
	if url == "" {
		return nil
	}
	found := apply.NewPlan(r.Policy.Name, r.plan.Target)
	stores, err := r.compareStores(found, url)
	defer stores.Close()
	if err != nil {
		return fmt.Errorf("the logins are applied, but not the streams and buckets: %w", err)
	}
	news := apply.NewPlan(r.Policy.Name, r.plan.Target)
	for _, item := range found.Items {
		shown := slices.ContainsFunc(r.plan.Items, func(i apply.Item) bool { return i.Name == item.Name && i.Text == item.Text })
		if !shown && item.Text != "" {
			news.Add(item)
			fmt.Fprintln(r.Notes, item.Mark, strings.Trim(strconv.QuoteToGraphic(item.Name+"  "+item.Text), `"`))
		}
	}
	r.plan.Items = slices.DeleteFunc(r.plan.Items, func(i apply.Item) bool {
		return i.Effect == apply.Unmet && !slices.Contains(found.Items, i)
	})
	r.plan.Add(news.Items...)
	if len(news.With(apply.Refused)) > 0 || len(news.With(apply.Deletes)) > 0 && !r.Force {
		return exit.Refused(fmt.Errorf("the logins are applied, but no stream or bucket, because of %s",
			apply.Names(news.With(apply.Refused, apply.Deletes))), "the lines with ! say why; run it again to see the whole plan")
	}
	if err := stores.Apply(r.Context); err != nil {
		return err
	}
	return r.Step("stores")
}
