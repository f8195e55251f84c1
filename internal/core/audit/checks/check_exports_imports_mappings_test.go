package checks_test

import (
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

var sharingCases = []accountCase{
	{"A040", "onto what the user may publish", false, mapping("other.*", "app.$1"), []string{"warning:other.any"}},
	{"A040", "out of a deny of the user", false, func(t *testing.T, h *Hierarchy) {
		mapping("other.*", "app.$1")(t, h)
		h.User.Pub.Deny.Add("other.>")
	}, []string{"error:other.own", "warning:other.any"}},
	{"A040", "used by nobody given", false, mapping("other.x", "app.else"), []string{"warning:other.x"}},
	{"A040", "onto a bucket", false, mapping("other.x", "$KV.b.x"), []string{"error:other.x"}},
	{"A040", "onto what is not known", false, mapping("other.*", "app.{{partition(2,1)}}"), []string{"warning:other.any"}},
	{"A040", "with a contract", true, mapping("other.x", "app.else"), []string{"error:other.x"}},
	{"A040", "none", false, nothing, nil},

	{"A041", "public stream", false, exports(&jwt.Export{Subject: "app.feed.>", Type: jwt.Stream}), []string{"error:app.feed.rest"}},
	{"A041", "public service", false, exports(&jwt.Export{Subject: "app.ask", Type: jwt.Service}), []string{"error:app.ask"}},
	{"A041", "raw API", false, exports(&jwt.Export{Subject: "$JS.API.>", Type: jwt.Service, TokenReq: true}),
		[]string{"error:$JS.API.rest"}},
	{"A041", "latency into a bucket", false, exports(&jwt.Export{Subject: "app.ask", Type: jwt.Service, TokenReq: true,
		Latency: &jwt.ServiceLatency{Sampling: 50, Results: "$KV.b.k"}}), []string{"error:$KV.b.k"}},
	{"A041", "latency, traces and many answers", false, exports(&jwt.Export{Subject: "app.ask", Type: jwt.Service, TokenReq: true,
		AllowTrace:   true,
		ResponseType: jwt.ResponseTypeStream, Latency: &jwt.ServiceLatency{Sampling: 50, Results: "lat.x"}}),
		[]string{"note:", "note:", "note:lat.x"}},
	{"A041", "confined by its token", false, exports(&jwt.Export{Subject: "app.*.x", Type: jwt.Stream, AccountTokenPosition: 2}),
		[]string{"note:app.any.x"}},
	{"A041", "no share row", true, exports(&jwt.Export{Subject: "app.main.feed", Type: jwt.Stream, TokenReq: true}),
		[]string{"error:app.main.feed"}},
	{"A041", "a share row made public", true, exports(&jwt.Export{Subject: "app.main.shared.>", Type: jwt.Stream}),
		[]string{"error:app.main.shared.rest"}},
	{"A041", "a share row", true, exports(&jwt.Export{Subject: "app.main.shared.>", Type: jwt.Stream, TokenReq: true}), nil},
	{"A041", "private", false, exports(&jwt.Export{Subject: "app.feed.>", Type: jwt.Stream, TokenReq: true}), nil},

	{"A042", "onto a bucket", false, imports(func(in *jwt.Import) { in.LocalSubject = "$KV.b.>" }), []string{"error:$KV.b.rest"}},
	{"A042", "prefixed onto inboxes", false, imports(func(in *jwt.Import) {
		//lint:ignore SA1019 old tools write it
		in.To = "_INBOX"
	}), []string{"error:_INBOX.app.feed.rest"}},
	{"A042", "token for another subject", false, imports(func(in *jwt.Import) { in.Subject = "app.else.>" }), []string{"error:"}},
	{"A042", "token that is none", false, imports(func(in *jwt.Import) { in.Token = "x" }), []string{"error:"}},
	{"A042", "the API under another name", false, imports(func(in *jwt.Import) {
		in.Subject, in.LocalSubject, in.Type, in.Token = "$JS.API.>", "far.>", jwt.Service, ""
	}), []string{"error:far.rest"}},
	{"A042", "every bucket under another name", false, imports(func(in *jwt.Import) {
		in.Subject, in.LocalSubject, in.Type, in.Token = "$KV.>", "far.>", jwt.Service, ""
	}), []string{"error:far.rest"}},
	{"A042", "a verb under another name", false, imports(func(in *jwt.Import) {
		in.Subject, in.LocalSubject, in.Type, in.Token = "$JS.API.STREAM.DELETE.*", "far.*", jwt.Service, ""
	}), []string{"error:far.any"}},
	{"A042", "a range that includes the API", false, imports(func(in *jwt.Import) {
		in.Subject, in.LocalSubject, in.Type, in.Token = "*.API.>", "far.*.>", jwt.Service, ""
	}), []string{"error:far.any.rest"}},
	{"A042", "one pull under another name", false, imports(func(in *jwt.Import) {
		in.Subject, in.LocalSubject, in.Type, in.Token = "$JS.API.CONSUMER.MSG.NEXT.S.c", "far.next", jwt.Service, ""
	}), []string{"warning:far.next"}},
	{"A042", "a bucket heard under another name", false, imports(func(in *jwt.Import) {
		in.Subject, in.LocalSubject, in.Token = "$KV.b.>", "far.>", ""
	}), []string{"warning:far.rest"}},
	{"A042", "a service of the application", false, imports(func(in *jwt.Import) {
		in.Subject, in.LocalSubject, in.Type, in.Token = "app.ask.>", "far.>", jwt.Service, ""
	}), nil},
	{"A042", "no share row", true, imports(func(*jwt.Import) {}), []string{"error:app.feed.rest"}},
	{"A042", "a share row", true, func(t *testing.T, h *Hierarchy) {
		h.Account.Name = "main-back"
		other := NewKey(t, nkeys.CreateAccount)
		act := jwt.NewActivationClaims(h.Account.Subject)
		act.ImportSubject, act.ImportType = "app.main.shared.>", jwt.Stream
		token, err := act.Encode(other)
		Must(t, err)
		h.Account.Imports = jwt.Imports{{Account: PublicKey(t, other), Subject: "app.main.shared.>", Type: jwt.Stream, Token: token}}
	}, nil},
	{"A042", "a share row of the exporter", true, imports(func(in *jwt.Import) { in.Subject, in.Token = "app.main.shared.>", "" }),
		[]string{"error:app.main.shared.rest"}},
	{"A042", "private stream", false, imports(func(*jwt.Import) {}), nil},
}

func exports(list ...*jwt.Export) func(*testing.T, *Hierarchy) {
	return func(_ *testing.T, h *Hierarchy) { h.Account.Exports = list }
}

func imports(edit func(*jwt.Import)) func(*testing.T, *Hierarchy) {
	return func(t *testing.T, h *Hierarchy) {
		other := NewKey(t, nkeys.CreateAccount)
		act := jwt.NewActivationClaims(h.Account.Subject)
		act.ImportSubject, act.ImportType = "app.feed.>", jwt.Stream
		token, err := act.Encode(other)
		Must(t, err)
		in := &jwt.Import{Account: PublicKey(t, other), Subject: "app.feed.>", Type: jwt.Stream, Token: token}
		edit(in)
		h.Account.Imports = jwt.Imports{in}
	}
}

func mapping(src, dest jwt.Subject) func(*testing.T, *Hierarchy) {
	return func(_ *testing.T, h *Hierarchy) { h.Account.Mappings = jwt.Mapping{src: {{Subject: dest}}} }
}
