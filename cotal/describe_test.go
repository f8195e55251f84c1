//go:build integration

package cotal_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// describeForms checks our flat answer to describe and the nested one of the reference implementation, over bare connections.
func (r *callRig) describeForms(t *testing.T) {
	def := diceAt("com.acme.forms")
	file := r.Endpoint(def)
	s := cotaltest.Must(r.Connect(file).Serve(t.Context(), &def))(t)
	fill := strings.NewReplacer("DIGEST", s.Contract.Digests[0], "OWNER", r.dice.Descriptor.Owner).Replace
	const (
		flat = `"endpoint":"com.acme.forms","owner":"OWNER","protocol":{"v":2},"clusterDigests":["DIGEST"],` +
			`"commands":["cheat","describe","nudge","peek","roll"]`
		nested = `"descriptor":{"endpoint":"com.acme.forms","owner":"OWNER","protocol":{"v":2},` +
			`"clusters":[{"digest":"DIGEST","commands":["cheat","nudge","peek","roll"]}]}`
	)

	users := cotaltest.Must(creds.Parse(file))(t).Users
	u := users[slices.IndexFunc(users, func(u creds.User) bool { return strings.Contains(strings.Join(u.Publish, " "), ".ep.reply.") })]
	instance := cotaltest.Must(natstest.Dial(r.URL, nats.UserJWTAndSeed(u.JWT, u.Seed)))(t)
	defer instance.Close()
	var data atomic.Value
	sub := cotaltest.Must(instance.QueueSubscribe("cotal.main.ep.one.com_acme_forms.describe.>", "com_acme_forms", func(msg *nats.Msg) {
		var req ep.Request
		a, _ := ep.ParseAddress(msg.Subject)
		_ = ep.Unmarshal(msg.Data, &req)
		_ = instance.Publish(a.Reply(s.Self), fmt.Appendf(nil, `{"v":1,"id":%q,"ok":true,"data":{"public":true,%s}}`, req.ID, data.Load()))
	}))(t)
	cotaltest.OK(t, instance.Flush())
	want := ep.Descriptor{Endpoint: def.Endpoint, Owner: r.dice.Descriptor.Owner, ClusterDigests: s.Contract.Digests, Protocol: ep.Protocol{V: 2},
		Public: true, Commands: s.Contract.Names()}
	other := strings.Replace(nested, "forms", "other", 1)
	for _, form := range []string{flat, nested, flat + "," + other, strings.Replace(nested, `"digest"`, `"document":{},"digest"`, 1)} {
		data.Store(fill(form))
		if diff := cmp.Diff(want, cotaltest.Must(r.alice.Endpoint(t.Context(), def.Endpoint))(t).Descriptor); diff != "" {
			t.Errorf("%s (-want +got)\n%s", form, diff)
		}
	}
	data.Store(fill(other))
	_, err := r.alice.Endpoint(t.Context(), def.Endpoint)
	ends(t, "another endpoint's descriptor", err, "internal not-executed")
	cotaltest.OK(t, sub.Unsubscribe())
	cotaltest.OK(t, instance.Flush())

	runDice(t, r.Connect(file), rolled)
	wantAnswer := func(endpoint, members string) {
		t.Helper()
		var want any
		cotaltest.OK(t, json.Unmarshal([]byte(fill("{"+members+"}")), &want))
		if diff := cmp.Diff(want, r.describeBare(t, r.alice, endpoint)); diff != "" {
			t.Errorf("%s (-want +got)\n%s", endpoint, diff)
		}
	}
	wantAnswer(def.Endpoint, `"public":true,`+flat+","+nested)
	def.Endpoint, def.Private = "com.acme.hidden", true
	runDice(t, r.Connect(r.Endpoint(def)), rolled)
	const hidden = `"endpoint":"com.acme.hidden","owner":"OWNER","protocol":{"v":2}`
	wantAnswer(def.Endpoint, hidden+`,"public":false,"clusterDigests":[],"commands":["describe"],"descriptor":{`+hidden+`,"clusters":[]}`)
}

// describeBare returns the data of an endpoint's answer to describe.
func (r *callRig) describeBare(t *testing.T, as *cotal.Conn, endpoint string) any {
	self := as.Self()
	nc := r.Caller(self).Conn
	a := ep.Address{Space: cotaltest.Name, Rail: ep.One, Endpoint: endpoint, Command: "describe", Caller: self, Nonce: strings.Repeat("n", 26)}
	replies := cotaltest.Must(nc.SubscribeSync(a.Replies()))(t)
	cotaltest.OK(t, nc.Publish(a.Subject(), fmt.Appendf(nil, `{"v":1,"id":"1","op":{"endpoint":%q,"command":"describe"},"class":"ephemeral",`+
		`"replyExpected":true,"deadlineMs":30000,"from":{"id":%q,"name":"alice"}}`, endpoint, self.ID)))
	var reply object
	cotaltest.OK(t, json.Unmarshal(cotaltest.Must(replies.NextMsg(time.Minute))(t).Data, &reply))
	if reply["ok"] != true {
		t.Fatalf("got %v", reply)
	}
	return reply["data"]
}
