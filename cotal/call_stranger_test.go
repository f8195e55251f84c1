//go:build integration

package cotal_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// stranger calls an instance that imitates another library. It uses a real credential, and sends answers that package cotal never would.
func (r *callRig) stranger(t *testing.T) {
	def := diceAt("com.acme.stranger")
	file := r.Endpoint(def)
	s := cotaltest.Must(r.Connect(file).Serve(t.Context(), &def))(t)
	users := cotaltest.Must(creds.Parse(file))(t).Users
	u := users[slices.IndexFunc(users, func(u creds.User) bool { return strings.Contains(strings.Join(u.Publish, " "), ".ep.reply.") })]
	nc := cotaltest.Must(natstest.Dial(r.URL, nats.UserJWTAndSeed(u.JWT, u.Seed)))(t)
	defer nc.Close()
	var reply atomic.Value
	for _, command := range []string{"describe", "roll", "peek"} {
		cotaltest.Must(nc.QueueSubscribe("cotal.main.ep.one.com_acme_stranger."+command+".>", "com_acme_stranger", func(msg *nats.Msg) {
			var req ep.Request
			a, _ := ep.ParseAddress(msg.Subject)
			_ = ep.Unmarshal(msg.Data, &req)
			out := &nats.Msg{Subject: a.Reply(s.Self), Data: []byte(`{"v":1,"id":"` + req.ID + `",` + reply.Load().(string) + `}`)}
			if reply.Load() == "503" {
				out.Data, out.Header = nil, nats.Header{"Status": {"503"}}
			}
			r.runs.Add(1)
			_ = nc.PublishMsg(out)
		}))(t)
	}
	cotaltest.OK(t, nc.Flush())
	caller := r.Agent("dave", granting(cotaltest.Grant(def)))
	describe := func(digest, v string) (*cotal.Endpoint, error) {
		reply.Store(`"ok":true,"data":{"endpoint":"com.acme.stranger","clusterDigests":["` + digest + `"],"protocol":{"v":` + v + `}}`)
		return caller.Endpoint(t.Context(), def.Endpoint)
	}
	_, err := describe(s.Contract.Digests[0], "3")
	ends(t, "protocol 3", err, "unsupported-version not-executed")
	_, err = describe(ep.Digest(nil), "2")
	ends(t, "no such artifact", err, "contract-invalid not-executed")
	e := cotaltest.Must(describe(s.Contract.Digests[0], "1"))(t)
	r.runs.Store(0)

	const fence = `"ok":false,"error":{"code":"expired","outcome":"not-executed","details":[{"kind":"` + ep.BindRefused + `"}]}`
	other := cotal.Bind(ep.Incarnation{Instance: s.Self.Instance, Epoch: 9})
	for _, tt := range []struct {
		what, command, reply string
		option               cotal.CallOption
		want                 string
	}{
		{"a good answer", "roll", `"ok":true,"data":"four"`, cotal.Bind(s.Self), "ok"},
		{"against the schema", "roll", `"ok":true,"data":4`, cotal.ID(""), "internal executed"},
		{"protocol 1 has no read", "peek", `"ok":false,"error":{"code":"unavailable"}`, cotal.Repeat(), "unavailable unknown"},
		{"the responder's own 503", "roll", "503", cotal.Repeat(), "internal unknown"},
		{"no fence", "roll", `"ok":true,"data":"four","instanceId":"` + s.Self.Instance + `","epoch":9`, other, "failed-precondition executed"},
		{"no fence, refused", "roll", `"ok":false,"error":{"code":"conflict","outcome":"not-executed"}`, other, "failed-precondition not-executed"},
		{"the fence", "roll", fence, other, "expired not-executed"},
		{"the fence of the bound one", "roll", fence, cotal.Bind(s.Self), "internal not-executed"},
	} {
		reply.Store(tt.reply)
		ends(t, tt.what, e.Call(t.Context(), tt.command, nil, nil, tt.option), tt.want)
		r.wantRuns(t, tt.what, 1)
	}
	def.Revision = 2
	_, err = r.Connect(file).Serve(t.Context(), &def)
	ends(t, "serving another contract", err, "contract-mismatch not-executed")
}
