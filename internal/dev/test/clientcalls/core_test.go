package clientcalls

import (
	"context"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/micro"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// conn connects with the credential under test. The connection closes when the run ends, which ends any call that waits on it.
func (e *env) conn(opts ...nats.Option) *nats.Conn {
	nc := must.Get(natstest.Dial(e.url, append(opts, nats.UserCredentials(e.creds), nats.CustomInboxPrefix(inbox), nats.NoReconnect(),
		nats.Timeout(patience), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))...))
	context.AfterFunc(e.ctx, nc.Close)
	return nc
}

var coreCalls = actions{
	"connect, flush, rtt":          func(e *env) { must.Get(e.conn().RTT()) },
	"publish":                      func(e *env) { must.OK(e.conn().Publish(subj, nil)) },
	"publish with a reply subject": func(e *env) { must.OK(e.conn().PublishRequest(subj, deliver, nil)) },
	"subscribe":                    func(e *env) { must.Get(must.Get(e.conn().SubscribeSync(subj)).NextMsg(patience)) },
	"queue subscribe":              func(e *env) { must.Get(must.Get(e.conn().QueueSubscribeSync(subj, queue)).NextMsg(patience)) },
	"subscribe, then drain": func(e *env) {
		nc, got := e.conn(), make(chan *nats.Msg, 1)
		must.Get(nc.ChanSubscribe(subj, got))
		take(e, got, 1)
		must.OK(nc.Drain())
		must.OK(e.until(nc.IsClosed))
	},
	"request":            func(e *env) { must.Get(e.conn().Request(subj, nil, patience)) },
	"request, old style": func(e *env) { must.Get(e.conn(nats.UseOldRequestStyle()).Request(subj, nil, patience)) },
	"respond": func(e *env) {
		must.OK(must.Get(must.Get(e.conn().SubscribeSync(subj)).NextMsg(patience)).Respond([]byte("answer")))
	},
}

func microCalls() actions {
	calls := actions{
		"serve an endpoint":         func(e *env) { serve(e.conn()) },
		"ask all services for PING": func(e *env) { must.Get(e.conn().Request("$SRV.PING", nil, patience)) },
	}
	for _, verb := range []micro.Verb{micro.PingVerb, micro.InfoVerb, micro.StatsVerb} {
		control := must.Get(micro.ControlSubject(verb, service, ""))
		calls["be asked for "+verb.String()] = func(e *env) { serve(e.conn()); must.Get(e.admin.RequestWithContext(e.ctx, control, nil)) }
		calls["ask one service for "+verb.String()] = func(e *env) { must.Get(e.conn().Request(control, nil, patience)) }
	}
	return calls
}

// serve starts a micro service with one endpoint.
func serve(nc *nats.Conn) {
	answer := micro.HandlerFunc(func(r micro.Request) { _ = r.Respond([]byte("answer")) })
	must.Get(micro.AddService(nc, micro.Config{Name: service, Version: "1.0.0",
		Endpoint: &micro.EndpointConfig{Subject: subj, Handler: answer}}))
	must.OK(nc.Flush())
}
