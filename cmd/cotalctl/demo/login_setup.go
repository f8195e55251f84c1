package demo

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/login/service"
	"github.com/cotalctl/cotalctl/matrix"
)

const chatPolicy = `policy: chat
profiles:
  member: {publish: "chat.{user}", subscribe: chat.*}
`

const chatLogins = `logins: chat
issuers:
  sso: {oidc: %q, audience: nats}
rules:
- id: STAFF
  issuer: sso
  when: {realm_access.roles: {has: staff}}
  profile: member
  params: {user: "{preferred_username}"}
`

// startIssuer runs the issuer and loads the rules that trust it.
func (d *loginDemo) startIssuer() error {
	d.step("1. Start an OIDC issuer, a broker and the callout service")
	policy, err := matrix.ParsePolicy("chat.yaml", []byte(chatPolicy))
	if err != nil {
		return err
	}
	if d.issuer, err = local.Start(); err != nil {
		return err
	}
	d.cleanups = append(d.cleanups, d.issuer.Close)
	d.rules, err = loader.Parse("logins.yaml", fmt.Appendf(nil, chatLogins, d.issuer.URL), loader.Options{Loaded: policy})
	return err
}

// provisionCallout does what "cotalctl apply" and "cotalctl callout provision" do.
func (d *loginDemo) provisionCallout() error {
	d.out = target.Out(filepath.Join(filepath.Dir(d.dir), "callout"))
	into, r := spacedir.Target{Dir: d.dir}, d.rules
	req := target.Request{Policy: r.Contract, Text: []byte(chatPolicy), Out: d.out, Timeout: 10 * time.Second,
		Context: d.env.Context, Now: d.env.Now, Rand: d.env.Rand, Notes: d.env.Notes}
	if err := carryOut(into.Plan(req)); err != nil {
		return err
	}
	d.accepted("apply the policy chat", "a member may publish to chat.{user} and subscribe to chat.*", nil)
	return carryOut(into.PlanCallout(calloutsetup.Request{Request: req, Space: r.Space, Topology: r.Topology, Accounts: r.Accounts()}))
}

type rollout interface {
	Apply() error
	Conclude() error
	Close()
}

func carryOut(r rollout, err error) error {
	if err != nil {
		return err
	}
	defer r.Close()
	if err := r.Apply(); err != nil {
		return err
	}
	return r.Conclude()
}

func (d *loginDemo) startService() error {
	secrets, err := calloutkeys.Read(d.out.Path(calloutkeys.KeysFile))
	if err != nil {
		return err
	}
	nc, err := nats.Connect(d.broker.ClientURL(), secrets.Login())
	if err != nil {
		return err
	}
	d.cleanups = append(d.cleanups, nc.Close)
	s, err := service.New(service.Config{Keys: secrets, Load: func() (*login.Rules, error) { return d.rules, nil },
		Log: slog.New(slog.NewJSONHandler(d.log, nil))})
	if err != nil {
		return err
	}
	d.cleanups = append(d.cleanups, func() { _ = s.Drain() }) // no client is left that could miss an answer
	if err := s.Start(nc); err != nil {
		return err
	}
	d.accepted("provision and serve the callout", "rule STAFF: a token of "+d.issuer.URL+" with the role staff logs in as a member", nil)
	return nil
}

// serviceLog receives the lines of the service's JSON log.
type serviceLog chan []byte

// Write drops a line rather than block the service.
func (l serviceLog) Write(line []byte) (int, error) {
	select {
	case l <- bytes.Clone(line):
	default:
	}
	return len(line), nil
}

// refusal waits for the next refused login and returns its reason.
func (l serviceLog) refusal() (string, error) {
	for deadline := time.After(answerWait); ; {
		select {
		case line := <-l:
			var entry struct{ Msg, Reason string }
			if err := json.Unmarshal(line, &entry); err != nil || entry.Msg == "refused" {
				return entry.Reason, err
			}
		case <-deadline:
			return "", errors.New("the service logged no refusal")
		}
	}
}
