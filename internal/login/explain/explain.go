// Package explain simulates one login for callout explain. It signs nothing, and its output never contains the token.
package explain

import (
	"context"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

// Schema names the JSON form of an explanation.
const Schema = "cotalctl/callout-explain/v1"

// Explanation is the result of a simulated login. It has either a Grant or a Refusal.
type Explanation struct {
	Schema   string    `json:"schema"`
	Admitted bool      `json:"admitted"`
	Issuer   string    `json:"issuer"`
	Subject  string    `json:"subject"`
	Skipped  []Skipped `json:"skipped"`
	Rule     string    `json:"rule"`
	At       string    `json:"at"`
	Grant    *Grant    `json:"grant"`
	Refusal  *Refusal  `json:"refusal"`
	Must     []Row     `json:"must,omitempty"`
	RowsRead bool      `json:"rows_read,omitempty"` // if false, Admitted assumes that the required rows are valid

	grant *login.Grant
}

// Row is a stored row that the login requires.
type Row struct {
	login.Ref
	Where string `json:"where"`
	Until string `json:"until"`
}

// Check completes an admitted login by reading its rows.
func (e *Explanation) Check(ctx context.Context, reader *rows.Reader, now time.Time) {
	end, err := reader.Check(ctx, e.grant.Needs, now)
	e.RowsRead = true
	if refusal, ok := errors.AsType[*identity.Refusal](err); ok {
		e.Admitted, e.Grant, e.Refusal = false, nil, (*Refusal)(refusal)
	} else if e.grant.EndBy(end); e.grant.Expires.Before(e.Grant.Expires) {
		e.Grant.Expires, e.Grant.LimitedBy = e.grant.Expires.UTC(), "row"
	}
}

// Skipped is a rule of the issuer that was tried and did not match.
type Skipped struct {
	Rule  string `json:"rule"`
	Needs string `json:"needs"`
}

// Refusal is what the service would log.
type Refusal struct {
	Reason string `json:"reason"`
	Detail string `json:"detail"`
	Hint   string `json:"hint"`
}

// Grant is what the service would mint.
type Grant struct {
	Profile   string         `json:"profile"`
	Account   string         `json:"account"`
	Name      string         `json:"name"`
	Params    map[string]any `json:"params"`
	Tags      []string       `json:"tags"`
	Pub       compile.List   `json:"pub"`
	Sub       compile.List   `json:"sub"`
	Inbox     string         `json:"inbox_prefix"`
	SampleID  string         `json:"sample_id"` // placeholder for the client's inbox id, if none was given
	JWTBytes  int            `json:"jwt_bytes"`
	Gate      int            `json:"gate"`
	Expires   time.Time      `json:"expires"`
	LimitedBy string         `json:"limited_by"` // identity, rule, profile or row
}

// Login verifies a client's credentials and applies the rules. user is the user name in CONNECT; if it is "", a sample is used.
func Login(ctx context.Context, rules *login.Rules, p identity.Presented, user string, now time.Time) (*Explanation, error) {
	verifier, err := identity.NewVerifier(rules.Issuers, identity.Options{})
	if err != nil {
		return nil, err
	}
	defer verifier.Close()
	var refusal *identity.Refusal
	id, err := verifier.Verify(ctx, p, now)
	if errors.As(err, &refusal) && refusal.Reason == identity.KeysUnavailable { // a dry run can wait longer than a login
		verifier.Wait(ctx)
		id, err = verifier.Verify(ctx, p, now)
	}
	e := &Explanation{Schema: Schema, Skipped: []Skipped{}}
	if err == nil {
		err = e.decide(rules, &id, login.Connection{User: user}, now)
	}
	if errors.As(err, &refusal) {
		e.Refusal, err = (*Refusal)(refusal), ctx.Err()
	}
	return e, err
}

func (e *Explanation) decide(rules *login.Rules, id *identity.Identity, conn login.Connection, now time.Time) error {
	e.Issuer, e.Subject = id.Issuer, id.Subject
	matched, err := rules.Match(id)
	for _, rule := range rules.List {
		if rule == matched {
			e.Rule, e.At = rule.ID, rule.Pos.String()
			break
		}
		if unmet, _ := rule.Unmet(id.Claims); rule.Issuer == id.Issuer {
			e.Skipped = append(e.Skipped, Skipped{rule.ID, login.AllOf(unmet)})
		}
	}
	if err != nil {
		return err
	}
	sample := ""
	if conn.User == "" {
		conn = matched.SampleConnection()
		sample = conn.User
	}
	g, err := rules.Decide(id, conn, now)
	if err != nil {
		return err
	}
	e.Admitted, e.grant = true, g
	for _, n := range g.Needs {
		e.Must = append(e.Must, Row{n.Ref, login.AllOf(n.Where), n.Until.String()})
	}
	e.Grant = &Grant{Profile: g.Profile.Name, Account: g.Account, Name: g.Name, Params: g.Params, Tags: g.Tags, Pub: g.Set.Pub, Sub: g.Set.Sub,
		Inbox: g.Inbox, SampleID: sample, JWTBytes: g.JWTBytes, Gate: g.Gate, Expires: g.Expires.UTC(), LimitedBy: limitOf(g)}
	return nil
}

func limitOf(g *login.Grant) string {
	switch longest := g.Rule.Longest(); {
	case g.TTL < longest.Truncate(time.Second):
		return "identity"
	case longest == g.Rule.Lifetime:
		return "rule"
	}
	return "profile"
}
