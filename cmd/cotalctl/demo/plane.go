package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

// planeDemo runs the scenario of §12 on a cluster whose clients all log in through the authority plane, and then retires a principal.
type planeDemo struct {
	*demo
	space    space.Request
	issuer   *local.Issuer
	plane    *plane.Server
	operator *api.Client
	log      serviceLog

	proofs   map[string]string     // each actor's OIDC token or secret
	bearers  map[string]api.Bearer // each actor's latest login token
	handle   api.Redemption        // held by Bob's first lifecycle
	redeemed api.Bearer
}

// RunPlane is [Run] for the scenario of the authority plane.
func RunPlane(env *space.Env, text io.Writer) (*Document, error) {
	return play(env, text, func(base *demo) error {
		d := &planeDemo{demo: base, log: make(serviceLog, 256), proofs: map[string]string{}, bearers: map[string]api.Bearer{}}
		d.version, d.enrolled = versions[0], map[string]principal{}
		return target.InTurn(d.startCluster, d.startEvictor, d.startPlane, d.connect, d.join, d.multicast, d.unicast, d.anycast,
			d.lateJoiner, d.signHandle, d.spread, d.leaveBacklog, d.retire, d.succeed)
	})
}

func (d *planeDemo) signHandle() error {
	const grants = `[{"endpoint": "com.acme.deploy", "commands": [{"name": "status"}]}]`
	key, err := nkeys.CreateUser()
	if err != nil {
		return err
	}
	public, _ := key.PublicKey() // cannot fail for a new key
	from, until := time.Now().Add(-time.Minute).UnixMilli(), time.Now().Add(time.Hour).UnixMilli()
	anchor := fmt.Appendf(nil, `{"keyId": "acme", "publicKey": %q, "owner": "com.acme", "roles": ["handles"],
		"validFrom": %d, "validTo": %d, "scope": {"handles": %s}}`, public, from, until, grants)
	if _, err := api.AddSigner.Call(d.env.Context, d.operator, anchor); err != nil {
		return err
	}
	signed, err := wire.Sign(fmt.Appendf(nil, `{"v": 1, "id": "h1", "space": "main", "issuer": {"keyId": "acme"}, "sturdy": true,
		"holder": {"id": %q, "lifecycleUid": %q}, "iat": %d, "exp": %d, "grants": %s}`, d.b().id, d.b().uid, from, until, grants), key)
	if err != nil {
		return err
	}
	d.handle.Links = []json.RawMessage{signed}
	_, err = api.RegisterHandle.Call(d.env.Context, d.operator, d.handle.Chain)
	return err
}

func (d *planeDemo) spread() (err error) {
	d.step("8. Bob has a handle, a connection on every server, and unread messages")
	if d.redeemed, err = ask(d, api.Redeem, d.bearers["bob"].Token, d.handle); err != nil {
		return err
	}
	d.accepted("bob redeems a handle for com.acme.deploy", "credential "+d.redeemed.CredentialID, nil)
	for _, bearer := range []api.Bearer{d.bearers["bob"], d.bearers["bob"], d.redeemed} {
		bob := d.enrolled["bob"].with(bearer)
		if _, err := d.dial(bob, bob.login); err != nil {
			return err
		}
	}
	d.countBob(func(counts []int) bool { return slices.Min(counts) > 0 })
	return nil
}

// countBob counts Bob's connections on each server. It asks the servers themselves, not the evictor.
func (d *planeDemo) countBob(expected func([]int) bool) {
	counts, err := d.cluster.Tagged("principal:" + d.b().id)
	answer := fmt.Sprint(counts)
	d.accepted("count bob's connections on each server", answer, check(err, err == nil && expected(counts), answer))
}

func (d *planeDemo) writeToBob(n int, tried string) {
	m := text(n, "For your eyes only.")
	m.To = d.b().id
	ack, err := d.a().post(m)
	d.accepted(tried, stored(ack), err)
}

// leaveBacklog leaves Bob an unread direct message and an unread copy of a channel message. It stores the copy as the delivery service would.
func (d *planeDemo) leaveBacklog() error {
	d.writeToBob(7, "alice sends bob a direct message")
	host, err := servicehandle.Open(d.env, d.space)
	if err != nil {
		return err
	}
	nc, err := host.Dial(d.env.Context, servicehandle.Duty{Profile: "delivery", Values: map[string]any{"instance": cast()[0].uid, "epoch": "1"}})
	if err != nil {
		return err
	}
	defer nc.Close()
	if _, err := nc.Request("cotal.main.dlv."+d.b().id+"."+d.b().uid, []byte("{}"), answerWait); err != nil {
		return err
	}
	d.waiting("look at what waits for bob", d.b(), 1, 1)
	return nil
}

// waiting checks the numbers of unread direct messages and channel copies. A consumer's replica may lag for a moment.
func (d *planeDemo) waiting(tried string, c *participant, want ...uint64) {
	ctx, cancel := context.WithTimeout(d.env.Context, answerWait)
	defer cancel()
	for got := make([]uint64, 2); ; time.Sleep(50 * time.Millisecond) {
		for i, of := range [][2]string{{"DM_main", "dm_"}, {"DLV_main", "dlv_"}} {
			consumer, err := c.js.Consumer(ctx, of[0], c.durable(of[1]))
			if err != nil {
				d.accepted(tried, "", fmt.Errorf("%v messages wait instead of %v: %w", got, want, err))
				return
			}
			got[i] = consumer.CachedInfo().NumPending
		}
		if slices.Equal(got, want) {
			d.accepted(tried, fmt.Sprintf("direct messages: %d, backlog: %d", got[0], got[1]), nil)
			return
		}
	}
}

func (d *planeDemo) retire() error {
	d.step("9. Bob is revoked while he is connected")
	began := time.Now()
	if _, err := api.Retire.Call(d.env.Context, d.operator, api.Operation{Who: api.Who{Name: "bob"}}); err != nil {
		return err
	}
	d.accepted("retire bob", fmt.Sprintf("took effect after %.1f s", time.Since(began).Seconds()), nil)
	d.countBob(func(counts []int) bool { return slices.Max(counts) == 0 })
	for i, url := range d.urls {
		d.keptOut(fmt.Sprintf("bob returns to server %d with his unexpired login token", i+1), url, d.bearers["bob"])
	}
	d.keptOut("bob returns with the login token of his handle", d.urls[0], d.redeemed)
	_, err := ask(d, api.Exchange, d.proofs["bob"], api.Login{})
	d.declined("bob asks for a new login token with his valid OIDC token", err, api.Expired)
	d.writeToBob(8, "alice, still connected, writes to the vacant name")
	return nil
}

// keptOut records a login that the callout must refuse because of its ledger entry.
func (d *planeDemo) keptOut(tried, url string, bearer api.Bearer) {
	_, options := bearer.Login()
	nc, denial := nats.Connect(url, append(options, nats.Timeout(answerWait))...)
	if nc.Close(); !errors.Is(denial, nats.ErrAuthorization) {
		d.refused(tried, "", fmt.Errorf("the error is not an authorization violation: %v", denial))
		return
	}
	reason, err := d.log.refusal()
	d.refused(tried, fmt.Sprintf("%v; the callout logs %s", denial, reason), check(err, reason == "row_mismatch", "the reason is "+reason))
}

func (d *planeDemo) declined(tried string, err error, code string) {
	failure, ok := errors.AsType[*api.Error](err)
	d.refused(tried, fmt.Sprint(err), check(nil, ok && failure.Code == code, fmt.Sprintf("the error is not %s: %v", code, err)))
}

func (d *planeDemo) succeed() error {
	d.step("10. A successor with the same name inherits nothing")
	old := d.bearers["bob"]
	if err := d.activate(d.enrolled["bob"]); err != nil {
		return err
	}
	heir, err := d.client("bob")
	if err != nil {
		return err
	}
	d.waiting("look at what waits for the new bob", heir, 0, 0)
	answer, err := heir.tryPublish("$JS.API.CONSUMER.MSG.NEXT.DLV_main."+d.b().durable("dlv_"), nil)
	d.refused("he pulls his predecessor's backlog", answer, err)
	_, err = ask(d, api.Redeem, d.bearers["bob"].Token, d.handle)
	d.declined("he redeems his predecessor's handle", err, api.Expired)
	d.keptOut("the old login token is tried again, now that the name is active", d.urls[0], old)
	d.writeToBob(9, "alice sends the new bob a direct message")
	got, err := heir.pull("DM_main", heir.durable("dm_"), answerWait)
	d.accepted("it is the first that he gets", described(got, err), check(err, got.Message.ID == messageID(9), "an older message"))
	return nil
}
