package secrets

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/kube"
)

// requests is how many requests are sent to the API server at once.
const requests = 8

// cluster has the Secrets with a policy's label. No others are ever changed.
type cluster struct {
	delivery
	client *kube.Client
	policy string
	held   map[string]kube.Secret // by id
}

func readCluster(ctx context.Context, policy string, rec delivery) (c *cluster, err error) {
	c = &cluster{delivery: rec, policy: policy, held: map[string]kube.Secret{}}
	if c.client, err = kube.Connect(ctx); err != nil {
		return nil, err
	}
	for _, namespace := range rec.Used {
		list, err := c.client.List(ctx, namespace, policyLabel, label(policy))
		if err != nil {
			return nil, err
		}
		for _, s := range list {
			c.held[s.ID()] = s
		}
	}
	return c, nil
}

// checkOurs refuses a cluster that has another deployment's Secrets, or none although some are expected.
func (c *cluster) checkOurs(expected bool) error {
	const hint = "choose the right one with kubectl config use-context; if this is the right one, run apply with --replace"
	for _, s := range sorted.Values(c.held) {
		if s.Annotations[ownerNote] != c.Owner {
			return exit.Refused(fmt.Errorf("the cluster at %s seems to be the wrong one: its Secret %s is from another deployment of policy %s",
				c.client.Server, s.ID(), c.policy), hint)
		}
	}
	if expected && c.Delivered && len(c.held) == 0 {
		return exit.Refused(fmt.Errorf("the cluster at %s seems to be the wrong one: it has none of the Secrets of policy %s", c.client.Server, c.policy), hint)
	}
	return nil
}

type differences struct {
	put     []kube.Secret
	stale   []kube.Metadata
	missing []kube.Metadata // not in the cluster, even if the user has no credential yet
}

// differences keeps the Secret of a user who is admitted but has no file, because that may be the only copy of the credential.
func (c *cluster) differences(policy *contract.Contract, holders map[string]apply.Credential) (d differences, err error) {
	contents, err := c.contents(policy, holders)
	stale := maps.Clone(c.held)
	for _, user := range sorted.Keys(holders) {
		m, data := c.metadata(c.policy, user), contents[user]
		if m.Namespace == "" {
			continue
		}
		delete(stale, m.ID())
		held, there := c.held[m.ID()]
		if !there {
			held.Metadata, d.missing = m, append(d.missing, m)
		}
		if data == nil || held.Annotations[ownerNote] == c.Owner && maps.EqualFunc(held.Data, data, bytes.Equal) {
			continue
		}
		notes := map[string]string{}
		maps.Copy(notes, held.Annotations)
		notes[userNote], notes[ownerNote] = user, c.Owner
		held.Annotations, held.Data = notes, data
		d.put = append(d.put, held)
	}
	for _, s := range sorted.Values(stale) {
		d.stale = append(d.stale, s.Metadata)
	}
	return d, err
}

// change writes before it deletes, so that a user who moves to another namespace always has a Secret.
func (c *cluster) change(ctx context.Context, d differences) error {
	if err := inParallel(ctx, d.put, func(ctx context.Context, s kube.Secret) error {
		_, err := c.client.Put(ctx, s)
		return err
	}); err != nil {
		return err
	}
	return inParallel(ctx, d.stale, c.client.Delete)
}

func inParallel[T any](ctx context.Context, list []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(requests)
	for _, one := range list {
		group.Go(func() error { return do(ctx, one) })
	}
	return group.Wait()
}

// notDelivered returns the error of a run that has done its work on the servers, but not in the cluster. err may be nil.
func notDelivered(done string, err error) error {
	if err == nil {
		return nil
	}
	return exit.Refused(fmt.Errorf("%s, but the Secrets are unchanged: %s", done, err.Error()), show.HintOf(err)+"; then run cotalctl apply")
}

// Prune deletes the Secrets of a space directory's listed users who were revoked by hand.
func Prune(ctx context.Context, dir string) error {
	d, err := record.OpenIfMade(dir)
	if d == nil {
		return err
	}
	home := record.Home(dir)
	policies, err := target.Policies(home)
	for _, policy := range policies {
		if err == nil {
			err = prune(ctx, d, target.State{Home: home, Policy: policy})
		}
	}
	return notDelivered("the revocation is made", err)
}

func prune(ctx context.Context, d *keydir.Dir, at target.State) error {
	rec, err := readRecord(at)
	if err != nil || rec.Owner == "" {
		return err
	}
	roster, err := d.Roster(at.Policy)
	if err != nil || len(roster.Admitted()) == len(roster.Users) {
		return err
	}
	c, err := readCluster(ctx, at.Policy, rec)
	if err != nil {
		return err
	}
	var gone differences
	for _, s := range sorted.Values(c.held) {
		if m := roster.Users[s.Annotations[userNote]]; m != nil && m.Revoked {
			gone.stale = append(gone.stale, s.Metadata)
		}
	}
	expected := slices.ContainsFunc(sorted.Keys(roster.Admitted()), func(user string) bool { return c.metadata(c.policy, user).Namespace != "" })
	if err := c.checkOurs(expected); err != nil || len(gone.stale) == 0 {
		return err
	}
	if err := effect.Before(ctx); err != nil {
		return err
	}
	return c.change(ctx, gone)
}
