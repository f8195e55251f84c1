package access

import (
	"context"
	"errors"
	"slices"

	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

// Counts classifies connections or credentials. Those in Total and in no other field are findings, or could not be checked.
type Counts struct {
	Total    int `json:"total"`
	Resolved int `json:"resolved"`
	Services int `json:"services"`
	Allowed  int `json:"allowed"`
}

// Audit is the answer of [Session.Audit].
type Audit struct {
	Schema string `json:"schema"`
	Coverage
	Connections Counts    `json:"connections"`
	Credentials *Counts   `json:"credentials"` // nil without a space directory
	Findings    []Problem `json:"findings"`
}

// ExitCode is 3 with findings, and otherwise 1 for a partial audit.
func (a *Audit) ExitCode() int { return a.exitCode(a.Findings) }

// auditor is the state of one audit.
type auditor struct {
	*Session
	result     *Audit
	allow      []string
	rows       *rows.Reader
	readerKey  string // identifies the service's reader in configuration mode, where users have no tags
	unreadable bool
}

// Audit checks the required rows of each connection and issued credential. allow exempts names, user keys and profile:NAME.
func (s *Session) Audit(ctx context.Context, allow []string) (*Audit, error) {
	result := &Audit{Schema: "cotalctl/login-audit/v1", Findings: []Problem{}}
	run := auditor{Session: s, result: result, allow: allow}
	if s.Rules.Reader != nil {
		nc, err := s.connectReader(ctx)
		if err != nil {
			return nil, err
		}
		run.rows, run.readerKey = rows.New(nc), nc.Opts.Nkey
	}
	result.Connections = run.count(ctx, s.connections(ctx, &result.Coverage))
	if s.dir == nil && s.unread == nil {
		return result, ctx.Err()
	}
	issued, err := s.issued()
	if err != nil {
		return nil, err
	}
	result.Credentials = new(run.count(ctx, issued))
	complete, err := s.dir.IssuedComplete(s.Rules.Space)
	if !complete {
		result.miss(Problem{Reason: "records", Detail: "the space is older than its records of issued credentials",
			Hint: "cotalctl rotate invalidates the credentials that are not on record"})
	}
	return result, errors.Join(err, ctx.Err())
}

func (a *auditor) count(ctx context.Context, holders []Identity) Counts {
	c := Counts{Total: len(holders)}
	for _, h := range holders {
		switch {
		case a.isService(h) || h.Kind == kindStatic && h.Name == a.readerKey:
			c.Services++
		case len(h.Rows) == 0 || !a.unreadable:
			a.judge(ctx, h, &c)
		}
	}
	return c
}

func (a *auditor) judge(ctx context.Context, h Identity, c *Counts) {
	switch p := a.resolve(ctx, h); {
	case p == nil:
		c.Resolved++
	case p.Reason == rows.Unavailable || p.Reason == rows.Shape:
		a.unreadable, p.Holder = true, nil // skip further reads, which would each time out too
		a.result.miss(*p)
	case p.Reason == reasonNoRow && slices.ContainsFunc(a.allow, h.answersTo):
		c.Allowed++
	default:
		a.result.Findings = append(a.result.Findings, *p)
	}
}

func (h Identity) answersTo(name string) bool {
	return name == h.Name || h.UserKey != "" && name == h.UserKey || h.Profile != "" && name == "profile:"+h.Profile
}

// resolve returns nil if the user has rows and all of them are still valid.
func (a *auditor) resolve(ctx context.Context, h Identity) *Problem {
	if len(h.Rows) == 0 {
		return new(withoutRow(h))
	}
	for _, ref := range h.Rows {
		r := a.checkRow(ctx, a.rows, h.Rule, ref)
		switch {
		case r == nil:
			continue
		case r.Reason == rows.Unavailable || r.Reason == rows.Shape || r.Reason == login.NoRule || r.Reason == rows.FromFuture:
		case h.Kind == kindStatic && r.Reason == rows.Absent:
			return new(withoutRow(h))
		case h.Kind == kindStatic:
			r.Hint = withoutRow(h).Hint
		default:
			r.Hint = "drop it with cotalctl login revoke --row " + h.Rows[0].Key
		}
		return &Problem{r.Reason, r.Detail, r.Hint, &h}
	}
	return nil
}

// checkRow checks a row against the rule ruleID. If ruleID is "", it uses the first rule that requires the row.
func (s *Session) checkRow(ctx context.Context, reader *rows.Reader, ruleID string, ref login.Ref) *identity.Refusal {
	if rule := s.requiring(ref); ruleID == "" && rule != nil {
		ruleID = rule.ID
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	err := reader.Standing(ctx, s.Rules, ruleID, ref, s.Now())
	if refusal, ok := errors.AsType[*identity.Refusal](err); ok || err == nil {
		return refusal
	}
	return &identity.Refusal{Reason: rows.Unavailable, Detail: err.Error(), Hint: seeDocs}
}

func (s *Session) requiring(ref login.Ref) *login.Rule {
	for _, rule := range s.Rules.List {
		for _, m := range rule.Must {
			if m.Covers(ref) {
				return rule
			}
		}
	}
	return nil
}

const reasonNoRow = "no_row"

func withoutRow(h Identity) Problem {
	switch {
	case h.Kind == kindLogin:
		return Problem{reasonNoRow, "was admitted without an entry", "add must to its rule, and check that every callout serve has reloaded", &h}
	case h.UserKey != "":
		return Problem{reasonNoRow, "is a static user, which no entry controls", "revoke it with cotalctl revoke " + h.UserKey, &h}
	}
	return Problem{reasonNoRow, "is a static user, which no entry controls", "remove the user from the policy or the server's configuration", &h}
}
