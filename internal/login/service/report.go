package service

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/check"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/live"
)

// reporter makes the reports of a service.
type reporter struct {
	*Service
	of    *login.Rules
	fixed issuer.Report // the part that changes only with those rules

	admitting []string // the ids of the rules that have admitted a sample in this process
}

func (r *reporter) report() issuer.Report {
	if rules, trials := live.Tried(r.rules); rules != r.of {
		r.of = rules
		r.fixed = r.inputs(rules)
		r.fixed.Guessed = login.Guessed(rules)
		r.fixed.Refusing = r.refusing(trials)
	}
	report := r.fixed
	report.Reload, _ = r.unloaded.Load().(string)
	report.Herd = r.herd.stuck.Load()
	report.Needs = slices.Concat(report.Needs, r.providers(), r.readerState())
	return report
}

func (s *Service) inputs(rules *login.Rules) issuer.Report {
	host, _ := os.Hostname() // the servers also show its address
	report := issuer.Report{Process: fmt.Sprintf("pid %d on %s", os.Getpid(), host), Plane: s.config.People != nil,
		Logins: login.OriginOf(rules).Logins, Keys: issuer.KeysDigest(s.config.Keys), Profiles: map[string]string{}}
	version := login.OriginOf(rules).Version
	if version.Policy {
		for _, profile := range rules.Profiles() {
			report.Profiles[profile] = version.Digest(profile)
		}
	} else {
		report.Contract = version.Digest("")
	}
	for _, provider := range rules.Issuers {
		if ca := provider.LastCA(); ca != nil && admitsBy(rules, provider.Name) {
			report.Needs = append(report.Needs, issuer.Need{Provider: provider.Name, From: ca.NotBefore.Unix(), Until: ca.NotAfter.Unix()})
		}
	}
	return report
}

// refusing returns the rules that admit no sample or refuse one for certain. The worst come first, because a report has room for few.
func (r *reporter) refusing(trials []check.Trial) []issuer.RefusingRule {
	r.admitting = slice.AppendNew(r.admitting, check.Admitting(trials)...)
	var closed, unproven, narrow []issuer.RefusingRule
	for _, t := range trials {
		rule := issuer.RefusingRule{ID: t.Rule.ID, Why: t.Why(), Closed: t.Admitted == 0}
		rule.Certain = t.Certain() || slices.Contains(r.admitting, rule.ID)
		switch {
		case rule.Closed && rule.Certain:
			closed = append(closed, rule)
		case rule.Closed:
			unproven = append(unproven, rule)
		case t.Certain():
			narrow = append(narrow, rule)
		}
	}
	return slices.Concat(closed, unproven, narrow)
}

func admitsBy(rules *login.Rules, provider string) bool {
	return slices.ContainsFunc(rules.List, func(rule *login.Rule) bool { return !rule.Refuses && rule.Issuer == provider })
}

// providers returns those whose keys could not be fetched.
func (r *reporter) providers() (failing []issuer.Need) {
	all := slice.Filter(r.rules.Keys(), func(s identity.Status) bool { return admitsBy(r.of, s.Issuer) })
	if people := r.config.People; people != nil {
		all = append(all, people.Status()...)
	}
	for _, s := range all {
		if s.Err != nil {
			failing = append(failing, issuer.Need{Provider: s.Issuer, Down: s.Keys == 0, Error: s.Err.Error()})
		}
	}
	return failing
}

func (r *reporter) readerState() []issuer.Need {
	if r.of.Reader == nil {
		return nil
	}
	state := *cmp.Or(r.reader.state.Load(), &issuer.Need{})
	if !r.reader.rows.Load().Connected() {
		state.Down = true
		state.Error = cmp.Or(state.Error, "the reader is not connected")
	}
	return []issuer.Need{state}
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
