//go:build integration

package plane

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/lease"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

var samples = slices.Concat(principalSamples, endpointSamples, servicesSamples, managerSamples, handleSamples, memberSamples)

var principalSamples = []sample{
	sampleOf(api.Activate, "activate", func(r *faultRig, q *request[api.Activation, api.Outcome]) {
		q.in.Operation = named(r.newName())
		q.result = r.outcome()
	}),
	sampleOf(api.Activate, "activate again", func(r *faultRig, q *request[api.Activation, api.Outcome]) {
		before := r.newAgent()
		q.in.Operation = named(before.Principal.Principal)
		q.result = r.outcome(before)
	}),
	sampleOf(api.Takeover, "takeover", func(r *faultRig, q *request[api.Operation, api.Outcome]) {
		before := r.newAgent()
		q.in = named(before.Principal.Principal)
		q.result = r.outcome(before)
	}),
	sampleOf(api.Takeover, "takeover of an epoch that a grant has ended", func(r *faultRig, q *request[api.Operation, api.Outcome]) {
		before := r.newAgent()
		q.in = named(before.Principal.Principal)
		ask(r, api.Grant, api.GrantChange{Operation: api.Operation{Who: q.in.Who}, Drop: []string{"team"}})
		q.in.Epoch = before.Principal.Epoch
		q.result = r.outcome(before)
	}),
	sampleOf(api.Grant, "grant", func(r *faultRig, q *request[api.GrantChange, api.Outcome]) {
		before := r.newAgent()
		q.in = api.GrantChange{Operation: named(before.Principal.Principal), Drop: []string{"team"}}
		q.result = r.outcome(before)
	}),
	sampleOf(api.Retire, "retire", func(r *faultRig, q *request[api.Operation, api.Outcome]) {
		before := r.newAgent()
		q.in.Name = before.Principal.Principal
		q.result = r.outcome(before)
	}),
	sampleOf(api.Purge, "purge", func(r *faultRig, q *request[api.Operation, api.Purged]) {
		q.in.Name = r.newAgent().Principal.Principal
		ask(r, api.Retire, q.in)
	}),
	sampleOf(api.Show, "show", func(r *faultRig, q *request[api.Who, []api.Principal]) {
		q.in.Name = r.newAgent().Principal.Principal
		q.result = func(out []api.Principal) any { return sameJSON(out, ask(r, api.Show, q.in)) }
	}),
	sampleOf(api.RevokeLogin, "revoke login", func(r *faultRig, q *request[api.LoginRevocation, api.RevokedLogins]) {
		before := r.newAgent()
		q.in.Name = before.Principal.Principal
		q.result = func(out api.RevokedLogins) any { return []any{len(out.Rows), r.state(q.in.Name), r.works(before)} }
	}),
	sampleOf(api.EnterHosts, "enter hosts", func(r *faultRig, q *request[api.Done, api.Done]) {
		minted := natstest.Must(minting.Mint(r.config.Env, minting.Request{Dir: r.config.Space.Dir, Profile: "inspector", TTL: 5 * time.Minute,
			Server: r.broker.ClientURL(), Unledgered: true}))(r.t)
		q.result = func(api.Done) any {
			return strings.Contains(fmt.Sprint(r.shown(registration.Hosts.Dot()).Credentials), minted.PublicKey)
		}
	}),
	sampleOf(api.ShowRoom, "show room", func(r *faultRig, q *request[api.Done, api.Room]) {
		q.result = func(out api.Room) any { return []any{out.Bound, out.Shares, len(out.Streams)} }
	}),
}

var endpointSamples = []sample{
	sampleOf(api.AddEndpoint, "add endpoint", func(r *faultRig, q *request[api.Registration, api.Registered]) {
		q.in = r.newRegistration()
		q.result = func(out api.Registered) any {
			return []any{out.Changed, r.works(out.Outcome), r.instances(q.in.Definition.Endpoint)}
		}
	}),
	sampleOf(api.ShowEndpoints, "show endpoint", func(r *faultRig, q *request[api.InstanceName, []api.Endpoint]) {
		q.in.Endpoint = r.newEndpoint().Principal.Endpoint
		q.result = func(out []api.Endpoint) any { return sameJSON(out, ask(r, api.ShowEndpoints, q.in)) }
	}),
	sampleOf(api.TakeoverInstance, "take over instance", func(r *faultRig, q *request[api.InstanceOperation, api.Outcome]) {
		before := r.newEndpoint()
		q.in.Endpoint = before.Principal.Endpoint
		q.in.Creds = true
		q.result = func(out api.Outcome) any {
			return []any{out.Changed, r.works(before), r.works(out), r.instances(q.in.Endpoint)}
		}
	}),
	sampleOf(api.RemoveEndpoint, "remove endpoint", func(r *faultRig, q *request[api.InstanceName, []string]) {
		before := r.newEndpoint()
		q.in.Endpoint = before.Principal.Endpoint
		q.result = func(out []string) any {
			return []any{out, r.works(before), r.shown(before.Principal.Principal).State, r.instances(q.in.Endpoint)}
		}
	}),
	sampleOf(api.TransferDomain, "transfer domain", func(r *faultRig, q *request[api.Transfer, api.TransferredDomain]) {
		endpoint := r.newEndpoint().Principal.Endpoint
		ask(r, api.RemoveEndpoint, api.InstanceName{Endpoint: endpoint})
		q.in = api.Transfer{Domain: strings.TrimSuffix(endpoint, ".dice"), Owner: "bob"}
		q.result = func(out api.TransferredDomain) any { return []any{out, ask(r, api.TransferDomain, q.in)} }
	}),
	sampleOf(api.LoginRunRecords, "log in for run records", func(r *faultRig, q *request[api.Done, api.Bearer]) {
		q.proof = r.prover(r.newEndpoint())
		q.result = r.backed
	}),
	sampleOf(api.LeaseRun, "lease run", func(r *faultRig, q *request[api.RunName, api.LeasedRun]) {
		host := r.newEndpoint()
		q.proof = r.prover(host)
		q.in.Run = r.newName()
		r.putRecord(ep.Join("run", ep.Token(host.Principal.Endpoint), q.in.Run, "spec"), api.Done{})
		q.result = func(out api.LeasedRun) any { return []any{out.Epoch, out.FencingToken > 0, r.backed(out.Bearer)} }
	}),
}

// The services present their secret, because that path has all requests of the operator's socket and more.
var servicesSamples = []sample{
	sampleOf(api.ServicesSecret, "services secret", func(r *faultRig, q *request[api.Done, string]) {
		q.result = func(out string) any { return out == ask(r, api.ServicesSecret, api.Done{}) }
	}),
	sampleOf(api.JoinServices, "join", func(r *faultRig, q *request[api.Done, api.Services]) {
		q.as = r.asServices()
		q.result = func(out api.Services) any { return []any{out.Incarnation == r.incarnation(), out.New, out.Pending} }
	}),
	sampleOf(api.MayReplace, "may replace", func(r *faultRig, q *request[api.Done, api.Done]) { q.as = r.asServices() }),
	sampleOf(api.ReplaceServices, "replace services", func(r *faultRig, q *request[api.Replacement, api.Done]) {
		q.as = r.asServices()
		q.in = api.Replacement{Of: r.incarnation(), Holder: "first"}
		held := lease.Lease{Space: "main", Holder: q.in.Holder}
		natstest.Must(held.Take(r.t.Context(), r.owner("cotal_manager_main"), func(string) {}))(r.t)
		q.result = func(api.Done) any { return r.epochsSince(q.in.Of) }
	}),
	sampleOf(api.TakeoverServices, "take over services", func(r *faultRig, q *request[ep.Incarnation, api.Done]) {
		q.as = r.asServices()
		q.in = r.incarnation()
		q.result = func(api.Done) any { return r.epochsSince(q.in) }
	}),
	sampleOf(api.LoginService, "log in a service", func(r *faultRig, q *request[api.ServiceLogin, api.Bearer]) {
		q.as = r.asServices()
		q.in = api.ServiceLogin{By: r.incarnation(), Login: duty.Login{Profile: recordWriter, Account: duty.InSpace, Params: duty.Params{"kind": "svc"}}}
		q.result = r.backed
	}),
	sampleOf(api.StoreFloors, "floors", func(r *faultRig, q *request[api.Done, api.Floors]) {
		q.as = r.asServices()
		q.result = func(out api.Floors) any { return len(out.Streams) }
	}),
	managing(api.DoTakeover),
	managing(api.DoRenew),
	managing(api.DoRetire),
	sampleOf(api.CheckRelation, "relation", func(r *faultRig, q *request[ep.Relation, ep.Related]) {
		q.as = r.asServices()
		parent := callerOf(r.newAgent())
		child := ask(r, api.Activate, api.Activation{Operation: named(r.newName()), Grants: api.Grants{Program: "coder", Spawner: parent}})
		q.in = ep.Relation{Mode: ep.Child, Caller: parent, Target: callerOf(child)}
	}),
	sampleOf(api.RoomBound, "room bound", func(r *faultRig, q *request[api.Done, int64]) { q.as = r.asServices() }),
	sampleOf(api.RoomDropped, "room dropped", func(r *faultRig, q *request[api.Done, []ep.Dropped]) { q.as = r.asServices() }),
	sampleOf(api.RoomAllowance, "room allowance", func(r *faultRig, q *request[ep.Want, ep.Allowance]) {
		q.as = r.asServices()
		q.in = directMessage(r.newAgent())
	}),
}

func managing(do string) sample {
	return sampleOf(api.Manage, "manage "+do, func(r *faultRig, q *request[api.Management, api.Outcome]) {
		q.as = r.asServices()
		before := r.newAgent()
		q.in = api.Management{By: r.incarnation(), Do: do, Name: before.Principal.Principal, UID: before.Principal.UID, Epoch: 1}
		q.result = r.outcome(before)
	})
}

var managerSamples = []sample{
	sampleOf(api.SpawnAgent, "spawn", func(r *faultRig, q *request[api.Spawning, api.Outcome]) {
		q.as = r.asServices()
		q.in = r.newSpawning()
		q.result = r.outcome()
	}),
	sampleOf(api.SpawnedAgents, "spawned agents", func(r *faultRig, q *request[api.Done, []api.Principal]) {
		q.as = r.asServices()
		if len(ask(r, api.SpawnedAgents, api.Done{})) == 0 {
			ask(r, api.SpawnAgent, r.newSpawning())
		}
		q.result = func(out []api.Principal) any { return sameJSON(out, ask(r, api.SpawnedAgents, api.Done{})) }
	}),
	sampleOf(api.OfferAttach, "offer attach", func(r *faultRig, q *request[api.Attachment, session.Grant]) {
		q.as = r.asServices()
		holder := r.newAgent()
		q.in = r.attachment(holder)
		q.result = func(out session.Grant) any { return r.backed(r.open(holder, out)) }
	}),
	sampleOf(api.AcceptAttach, "accept attach", func(r *faultRig, q *request[api.ManagerSession, api.Bearer]) {
		q.as = r.asServices()
		q.in, _ = r.newSession()
		q.result = func(out api.Bearer) any {
			q.in.CredentialID = out.CredentialID
			return ask(r, api.AttachEnd, q.in)
		}
	}),
	sampleOf(api.CloseAttach, "close attach", func(r *faultRig, q *request[api.ManagerSession, api.Done]) {
		q.as = r.asServices()
		q.in, _ = r.newAcceptedSession()
		q.result = func(api.Done) any { return ask(r, api.AttachEnd, q.in) }
	}),
	sampleOf(api.AttachEnd, "attach end", func(r *faultRig, q *request[api.ManagerSession, api.Ending]) {
		q.as = r.asServices()
		q.in, _ = r.newAcceptedSession()
		ask(r, api.CloseAttach, q.in)
	}),
	sampleOf(api.OpenSession, "open session", func(r *faultRig, q *request[json.RawMessage, api.Bearer]) {
		holder := r.newAgent()
		q.proof = r.prover(holder)
		q.in = natstest.Must(json.Marshal(ask(r, api.OfferAttach, r.attachment(holder))))(r.t)
		q.result = r.backed
	}),
	sampleOf(api.AcceptSession, "accept session", func(r *faultRig, q *request[api.SessionCall, api.Bearer]) {
		holder := r.newAgent()
		instance, user := r.instance()
		q.proof = exchange.Prover{User: user, Now: time.Now}
		q.in.ID = newID()
		r.open(holder, r.newSigner().sign(`"sessionId":%q,"nonce":%[1]q,"window":8,"holder":{"id":%q,"lifecycleUid":%q,"processEpoch":1},
			"endpoint":"com.acme.ci","serving":{"instanceId":%q,"epoch":1},"subjects":{"in":"%s.in","out":"%[5]s.out"}`,
			q.in.ID, holder.Principal.Principal, holder.Principal.UID, instance, "cotal.main.eps.com_acme_ci."+q.in.ID+".1"))
		q.result = func(out api.Bearer) any {
			return natstest.Must(api.SessionEnd.Call(r.t.Context(), r.presenting(out), q.in))(r.t)
		}
	}),
	sampleOf(api.CloseSession, "close own session", func(r *faultRig, q *request[api.SessionCall, api.Done]) {
		served, caller := r.newAcceptedSession()
		q.as = r.presenting(caller)
		q.in.ID = served.ID
		q.result = func(api.Done) any { return []any{ask(r, api.AttachEnd, served), r.backed(caller)} }
	}),
	sampleOf(api.SessionEnd, "session end", func(r *faultRig, q *request[api.SessionCall, api.Ending]) {
		served, caller := r.newAcceptedSession()
		ask(r, api.CloseAttach, served)
		q.as = r.presenting(caller)
		q.in.ID = served.ID
	}),
}

var handleSamples = []sample{
	sampleOf(api.AddSigner, "add signer", func(r *faultRig, q *request[json.RawMessage, api.Done]) {
		signer := r.drawSigner()
		q.in = signer.anchor
		q.result = func(api.Done) any { return r.newHandle(signer).redeems() }
	}),
	sampleOf(api.RevokeSigner, "revoke signer", func(r *faultRig, q *request[api.SignerName, api.Done]) {
		h := r.newHandle(r.newSigner())
		q.in.KeyID = h.name.KeyID
		q.result = func(api.Done) any { return h.redeems() }
	}),
	sampleOf(api.RegisterHandle, "register handle", func(r *faultRig, q *request[api.Chain, api.Done]) {
		signer := r.newSigner()
		holder := r.newAgent()
		q.in = signer.handle(holder, `"sturdy":true`)
		q.result = func(api.Done) any { return sampleHandle{r: r, holder: holder, chain: q.in}.redeems() }
	}),
	sampleOf(api.RevokeHandle, "revoke handle", func(r *faultRig, q *request[api.HandleName, api.Done]) {
		h := r.newHandle(r.newSigner())
		redeemed := natstest.Must(h.redeem())(r.t)
		q.in = h.name
		q.result = func(api.Done) any { return []any{r.backed(redeemed), h.redeems()} }
	}),
	sampleOf(api.Redeem, "redeem", func(r *faultRig, q *request[api.Redemption, api.Bearer]) {
		h := r.newHandle(r.newSigner())
		q.proof = r.prover(h.holder)
		q.in.Chain = h.chain
		q.result = r.backed
	}),
}

var memberSamples = []sample{
	sampleOf(api.Exchange, "exchange a secret", func(r *faultRig, q *request[api.Login, api.Bearer]) {
		q.as = r.holding(r.newAgent().Secret)
		q.result = r.backed
	}),
	sampleOf(api.Exchange, "exchange a person's token", func(r *faultRig, q *request[api.Login, api.Bearer]) {
		person := r.newName()
		ask(r, api.Activate, api.Activation{Operation: api.Operation{Who: api.Who{Name: "laptop", Subject: person}}})
		claims := r.sso.Keycloak(person, nil, time.Now(), time.Hour)
		claims["sub"] = person
		q.as = r.holding(natstest.Must(r.sso.Sign(claims))(r.t))
		q.result = r.backed
	}),
	sampleOf(api.Fetch, "fetch", func(r *faultRig, q *request[api.Done, api.File]) {
		agent := r.newAgent()
		q.as = r.holding(agent.Secret)
		q.result = func(out api.File) any {
			return []any{r.works(api.Outcome{Creds: out.Creds}), r.state(agent.Principal.Principal)}
		}
	}),
	sampleOf(api.OwnAllowance, "own allowance", func(r *faultRig, q *request[ep.Want, ep.Allowance]) {
		agent := r.newAgent()
		q.proof = r.prover(agent)
		q.in = directMessage(agent)
	}),
	sampleOf(api.SignResume, "sign resume", func(r *faultRig, q *request[api.Resumption, json.RawMessage]) {
		holder := r.newAgent()
		q.proof = r.prover(holder)
		q.in = api.Resumption{Endpoint: r.newEndpoint().Principal.Endpoint, Token: newID(), AnswerID: "yes"}
		spec := ep.CheckpointSpec{V: 1, Caller: callerOf(holder), ID: "job", GoalID: "goal", Holder: callerOf(holder)}
		r.putRecord(ep.CheckpointKey(q.in.Endpoint, q.in.Token, "spec"), spec)
		q.result = func(out json.RawMessage) any { return strings.Contains(string(out), q.in.Token) }
	}),
}
