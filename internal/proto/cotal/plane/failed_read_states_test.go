//go:build integration

package plane

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// This file has the states that the samples start from, and the descriptions of their effects.

// ask makes a call of the operator that must succeed.
func ask[In, Out any](r *faultRig, route api.Route[In, Out], in In) Out {
	r.t.Helper()
	return natstest.Must(route.Call(r.t.Context(), r.admin, in))(r.t)
}

func sameJSON(a, b any) bool {
	first, err := json.Marshal(a)
	second, _ := json.Marshal(b) // it is of the same type
	return err == nil && bytes.Equal(first, second)
}

func callerOf(out api.Outcome) ep.Caller { return out.Issued().Self }

func directMessage(from api.Outcome) ep.Want {
	return ep.Want{Subject: "cotal.main.inst.local.bob." + from.Principal.Principal, Messages: 1, Bytes: 100}
}

func (r *faultRig) newName() string {
	r.names++
	return fmt.Sprint("n", r.names)
}

func (r *faultRig) newAgent() api.Outcome { return r.agent(r.newName()) }

func (r *faultRig) holding(token string) *api.Client { return r.presenting(api.Bearer{Token: token}) }

func (r *faultRig) prover(of api.Outcome) exchange.Prover {
	return exchange.Prover{User: natstest.Must(creds.Parse([]byte(of.Creds)))(r.t).Users[0], Now: time.Now}
}

// state describes a principal as the ledger has it.
func (r *faultRig) state(name string) string {
	p := r.shown(name)
	states := map[string]int{}
	for _, c := range p.Credentials {
		states[c.State]++
	}
	return fmt.Sprintln(p.State, p.Epoch, p.Gate, p.Pending, p.Revoked, p.Params, states)
}

// works says what the broker makes of the file of an outcome, and the plane of its secret.
func (r *faultRig) works(out api.Outcome) (verdicts []string) {
	if out.Creds != "" {
		for _, user := range natstest.Must(creds.Parse([]byte(out.Creds)))(r.t).Users {
			nc, err := r.connect(nats.UserJWTAndSeed(user.JWT, user.Seed))
			nc.Close()
			if !errors.Is(err, nats.ErrAuthorization) {
				natstest.OK(r.t, err)
			}
			verdicts = append(verdicts, fmt.Sprint("admitted: ", err == nil))
		}
	}
	if out.Secret != "" {
		verdicts = append(verdicts, "secret: "+code(r.exchanged(out.Secret, api.Login{})))
	}
	return verdicts
}

// outcome describes an operation on a principal, and what is left of its earlier credentials.
func (r *faultRig) outcome(earlier ...api.Outcome) func(api.Outcome) any {
	return func(out api.Outcome) any {
		all := []any{out.Changed, out.Principal.Epoch, r.state(out.Principal.Principal), r.works(out)}
		for _, e := range earlier {
			all = append(all, r.works(e))
		}
		return all
	}
}

// backed says whether the ledger admits a login token.
func (r *faultRig) backed(b api.Bearer) any {
	id := natstest.Must(r.bearers.Verify(r.t.Context(), identity.Presented{Token: b.Token}, time.Now()))(r.t)
	var act Act
	natstest.OK(r.t, recode(id.Claims["act"], &act))
	return code(r.plane.Verify(r.t.Context(), act.credential()))
}

func (r *faultRig) newRegistration() (in api.Registration) {
	definition := fmt.Appendf(nil, `{"endpoint":"com.%s.dice","commands":[{"name":"roll"}]}`, r.newName())
	natstest.OK(r.t, json.Unmarshal(definition, &in.Definition))
	in.Creds = true
	in.Runs = true
	return in
}

func (r *faultRig) newEndpoint() api.Outcome {
	return ask(r, api.AddEndpoint, r.newRegistration()).Outcome
}

func (r *faultRig) instances(endpoint string) []string {
	shown, err := api.ShowEndpoints.Call(r.t.Context(), r.admin, api.InstanceName{Endpoint: endpoint})
	all := []string{code(shown, err)}
	for _, e := range shown {
		for _, i := range e.Instances {
			all = append(all, fmt.Sprintln(e.Pending, i.Name, i.Epoch, i.Pending))
		}
	}
	return all
}

// owner returns a connection with all permissions in the account of a bucket.
func (r *faultRig) owner(bucket string) *nats.Conn {
	for _, user := range spaceservers.Users(r.t, r.space.Dir) {
		nc := natstest.Must(r.connect(user.Option()))(r.t)
		_, err := natstest.Must(natstest.JetStream(nc))(r.t).KeyValue(r.t.Context(), bucket)
		if err == nil {
			return nc
		}
	}
	r.t.Fatalf("no account has the bucket %s", bucket)
	return nil
}

func (r *faultRig) putRecord(key string, value any) {
	const bucket = "cotal_records_main"
	data := natstest.Must(json.Marshal(value))(r.t)
	natstest.Must(r.owner(bucket).Request("$KV."+bucket+"."+key, data, natstest.Patience))(r.t)
}

func (r *faultRig) asServices() *api.Client { return r.holding(ask(r, api.ServicesSecret, api.Done{})) }

func (r *faultRig) incarnation() ep.Incarnation {
	return ask(r, api.JoinServices, api.Done{}).Incarnation
}

func (r *faultRig) epochsSince(before ep.Incarnation) any {
	now := ask(r, api.JoinServices, api.Done{})
	return []any{now.Epoch - before.Epoch, now.Pending}
}

func (r *faultRig) newSpawning() api.Spawning {
	agent := api.Activation{Operation: named("local." + r.newName()), Grants: api.Grants{Program: "coder"}}
	return api.Spawning{By: r.incarnation(), Activation: agent}
}

// attachment lets an agent attach to itself.
func (r *faultRig) attachment(agent api.Outcome) api.Attachment {
	self := callerOf(agent)
	target := self.Target()
	holder := ep.Mapping{Owner: target.Owner, Actor: target.Actor, UID: self.UID, Epoch: 1, State: active}
	return api.Attachment{By: r.incarnation(), Holder: holder, Target: target}
}

func (r *faultRig) open(holder api.Outcome, grant any) (caller api.Bearer) {
	natstest.OK(r.t, exchange.Client{URL: r.URL()}.Call(r.t.Context(), r.prover(holder), string(api.OpenSession), grant, &caller))
	return caller
}

// newSession returns a session with the manager that its holder has opened.
func (r *faultRig) newSession() (api.ManagerSession, api.Bearer) {
	holder := r.newAgent()
	grant := ask(r, api.OfferAttach, r.attachment(holder))
	id := natstest.Must(grant.Claims())(r.t).ID
	return api.ManagerSession{By: r.incarnation(), ID: id}, r.open(holder, grant)
}

func (r *faultRig) newAcceptedSession() (api.ManagerSession, api.Bearer) {
	served, caller := r.newSession()
	served.CredentialID = ask(r, api.AcceptAttach, served).CredentialID
	return served, caller
}

// sampleSigner is like [rig.issuer], with a new key id each time.
type sampleSigner struct {
	id     string
	anchor json.RawMessage
	sign   func(format string, args ...any) json.RawMessage
}

func (r *faultRig) drawSigner() sampleSigner {
	key := natstest.Must(nkeys.CreateUser())(r.t)
	from := time.Now().Add(-time.Minute).UnixMilli()
	to := time.Now().Add(time.Hour).UnixMilli()
	id := r.newName()
	anchor := fmt.Appendf(nil, `{"keyId":%q,"publicKey":%q,"owner":"com.acme","roles":["handles","sessions"],"validFrom":%d,"validTo":%d,
		"scope":{"sessions":["com.acme.ci"],"handles":[{"endpoint":"com.acme.ci","commands":[{"name":"stop","authz":"any"}]}]}}`,
		id, natstest.Must(key.PublicKey())(r.t), from, to)
	sign := func(format string, args ...any) json.RawMessage {
		text := fmt.Appendf(nil, `{"v":1,"space":"main","issuer":{"keyId":%q},"iat":%d,"exp":%d,%s}`, id, from, to, fmt.Sprintf(format, args...))
		return natstest.Must(wire.Sign(text, key))(r.t)
	}
	return sampleSigner{id, anchor, sign}
}

func (r *faultRig) newSigner() sampleSigner {
	signer := r.drawSigner()
	ask(r, api.AddSigner, signer.anchor)
	return signer
}

func (s sampleSigner) handle(holder api.Outcome, kind string) api.Chain {
	link := s.sign(`"id":"h","holder":{"id":%q,"lifecycleUid":%q},%s,"grants":[{"endpoint":"com.acme.ci","commands":[%s]}]`,
		holder.Principal.Principal, holder.Principal.UID, kind, stopLocal)
	return api.Chain{Links: []json.RawMessage{link}}
}

type sampleHandle struct {
	r      *faultRig
	name   api.HandleName
	holder api.Outcome
	chain  api.Chain
}

func (r *faultRig) newHandle(by sampleSigner) sampleHandle {
	holder := r.newAgent()
	return sampleHandle{r, api.HandleName{KeyID: by.id, ID: "h"}, holder, by.handle(holder, `"sturdy":false,"epoch":1`)}
}

func (h sampleHandle) redeem() (b api.Bearer, err error) {
	err = exchange.Client{URL: h.r.URL()}.Call(h.r.t.Context(), h.r.prover(h.holder), string(api.Redeem), api.Redemption{Chain: h.chain}, &b)
	return b, err
}

func (h sampleHandle) redeems() string { return code(h.redeem()) }
