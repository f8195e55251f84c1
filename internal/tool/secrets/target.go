package secrets

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

// Target adds the Secrets to the plans and runs of another target. If no flag and no record asks for them, it adds nothing.
type Target struct {
	target.Target
	Namespaces []string // the values of --secrets; nil keeps the recorded ones
	PublicURL  string
	Server, CA string // how this run connects; they are recorded when the settings change
	Renewed    bool   // record CA even if they do not
	Replace    bool   // accept a cluster that seems to be the wrong one
	Manifests  bool   // leave the cluster and the record alone

	// The results of the last rollout. Holders is nil unless that has written credentials, or had nothing to do.
	Settings Settings
	Holders  map[string]apply.Credential
	Report   []string
}

type rollout struct {
	target.Rollout
	of      *Target
	req     target.Request
	state   target.State
	rec     delivery
	pending bool     // the other target has work
	cluster *cluster // nil if the run does not use it
	failed  error    // why the Secrets are left out of a run that revokes
}

// Plan implements target.Target. A fault of the cluster stops the run before any effect, unless the run revokes a credential.
func (t *Target) Plan(req target.Request) (target.Rollout, error) {
	inner, err := t.Target.Plan(req)
	if err != nil {
		return nil, err
	}
	plan := inner.Plan()
	r := &rollout{Rollout: inner, of: t, req: req, state: target.State{Home: t.Home(), Policy: req.Policy.Name}, pending: plan.Pending()}
	if err = r.settle(); err == nil && r.rec.Owner != "" {
		if err = r.compare(); err != nil && plan.Revokes() {
			plan.Warn(apply.Note, apply.KindPolicy, plan.Policy, "the Secrets are skipped, so that the revocation need not wait")
			r.failed, r.cluster, err = err, nil, nil
		}
	}
	if err != nil {
		inner.Close()
		return nil, err
	}
	return r, nil
}

// settle joins the flags with the record. It leaves the record without an owner if the cluster is not used.
func (r *rollout) settle() error {
	t, plan := r.of, r.Plan()
	was, err := readRecord(r.state)
	if err != nil {
		return err
	}
	now := was.Settings
	if t.Namespaces != nil {
		if now.Namespaces, err = parseNamespaces(t.Namespaces, r.req.Policy); err != nil {
			return err
		}
	}
	if now.URL = cmp.Or(t.PublicURL, now.URL, t.Server); t.Renewed || was.Owner == "" || t.Namespaces != nil && t.CA != "" {
		now.CA = t.CA
	}
	wanted := t.Manifests || len(now.Namespaces) > 0
	switch t.Settings = now; {
	case t.PublicURL != "" && !wanted:
		return exit.Usage(errors.New("--public-url is for the Secrets, but there are none"), "add --secrets NAMESPACE or --manifests DIR")
	case wanted && now.URL == "":
		return exit.Usage(errors.New("the Secrets need the URL at which clients reach the servers"), "add --public-url URL")
	case t.Manifests || !wanted && was.Owner == "":
		return nil
	}
	r.rec = delivery{recordSchema, now, cmp.Or(was.Owner, rand.Text()), sorted.Set(was.Used, sorted.Values(now.Namespaces)), was.Delivered}
	if !wanted {
		plan.Warn(apply.Change, apply.KindPolicy, plan.Policy, "its users no longer get Secrets")
	} else if !reflect.DeepEqual(was.Settings, now) {
		plan.Warn(apply.Change, apply.KindPolicy, plan.Policy,
			"its users get Secrets in "+strings.Join(sorted.Set(sorted.Values(now.Namespaces)), ", ")+", with the URL "+now.URL)
	}
	return nil
}

// compare adds to the plan how the Secrets differ from the credentials that exist now.
func (r *rollout) compare() (err error) {
	plan := r.Plan()
	if r.req.Offline { // the servers would not accept new credentials yet
		plan.Warn(apply.Note, apply.KindPolicy, plan.Policy, "its Secrets are not changed with --offline")
		return nil
	}
	if r.cluster, err = readCluster(r.req.Context, plan.Policy, r.rec); err != nil {
		return err
	}
	d, err := r.cluster.differences(r.req.Policy, r.Holders())
	if err == nil && !r.of.Replace {
		leaves := len(r.rec.Used) > len(sorted.Set(sorted.Values(r.rec.Namespaces))) // a namespace would be forgotten with its Secrets
		err = r.cluster.checkOurs(len(d.put) > 0 || leaves)
	}
	if err == nil {
		err = inParallel(r.req.Context, d.missing, r.cluster.client.CanCreate)
	}
	var items []apply.Item
	for _, s := range d.put {
		item := apply.Item{Mark: apply.Add, Kind: apply.KindSecret, Name: s.ID(), Effect: apply.Change}
		if s.Version != "" {
			item.Mark, item.Text = apply.Look, "the Secret is out of date and is rewritten"
		}
		items = append(items, item)
	}
	for _, m := range d.stale {
		items = append(items, apply.Item{Mark: apply.Remove, Kind: apply.KindSecret, Name: m.ID(), Effect: apply.Change})
	}
	if err == nil {
		plan.Add(items...)
	}
	return err
}

// Apply implements target.Rollout. It delivers new credentials even if a later step has failed, because the old ones may be revoked.
func (r *rollout) Apply() (err error) {
	if r.pending {
		err = r.Rollout.Apply()
	}
	if err != nil && len(r.Plan().Written) == 0 {
		return err
	}
	r.of.Holders = r.Holders()
	err = cmp.Or(err, r.deliver())
	r.Plan().Applied = err == nil
	return err
}

// deliver records the namespaces before it writes to them.
func (r *rollout) deliver() error {
	if r.rec.Owner == "" || r.failed != nil {
		return nil
	}
	if err := r.state.WriteJSON(r.req, recordFile, r.rec); err != nil || r.cluster == nil {
		return err
	}
	ctx := r.req.Context
	d, err := r.cluster.differences(r.req.Policy, r.of.Holders)
	if err == nil && len(d.put)+len(d.stale) > 0 {
		if err = effect.Before(ctx); err == nil {
			err = r.cluster.change(ctx, d)
		}
		if err == nil {
			r.of.Report = []string{fmt.Sprintf("%s written, %d deleted", textfmt.Count(len(d.put), "Secret"), len(d.stale))}
		}
	}
	if err != nil {
		return err
	}
	if len(r.rec.Namespaces) == 0 { // without a file, a restore would bring back that of the backup
		return r.state.WriteJSON(r.req, recordFile, delivery{Schema: recordSchema})
	}
	r.rec.Used, r.rec.Delivered = sorted.Set(sorted.Values(r.rec.Namespaces)), len(r.cluster.held) > len(d.stale) || len(d.put) > 0
	return r.state.WriteJSON(r.req, recordFile, r.rec)
}

// Conclude implements target.Rollout.
func (r *rollout) Conclude() error {
	if r.of.Holders == nil {
		r.of.Holders = r.Holders()
	}
	for _, user := range sorted.Keys(r.of.Holders) {
		m := r.of.Settings.metadata(r.req.Policy.Name, user)
		if r.of.Holders[user].File == "" && (r.of.Manifests || r.cluster != nil && m.Namespace != "" && r.cluster.held[m.ID()].Name == "") {
			r.Plan().Warn(apply.Note, apply.KindUser, user, "has no Secret, because its credential is in no file; --renew "+user+" makes a new one")
		}
	}
	return cmp.Or(r.Rollout.Conclude(), notDelivered("the policy is applied", r.failed))
}
