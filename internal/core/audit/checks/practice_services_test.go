package checks_test

import (
	"context"
	"errors"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nats.go/micro"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// answers tests whether the user can answer another client's request.
func answers(subject, queue string) func(*stage) bool {
	return func(st *stage) bool {
		if len(st.raw.Do(natstest.SubOp(subject, queue, "3"))[0].Errs) > 0 {
			return false
		}
		return st.answersOn("_INBOX.asker.1", subject)
	}
}

// answersOn sends the user a request with a chosen reply subject, and reports whether the user may publish there.
func (st *stage) answersOn(reply, subject string) bool {
	st.t.Helper()
	st.ear.Do(natstest.SubOp(reply, "", "4"))
	st.ear.Do(natstest.PubOp(subject, reply, "question"))
	st.raw.Await()
	if len(st.raw.Do(natstest.PubOp(reply, "", "answer"))[0].Errs) > 0 {
		return false
	}
	return st.ear.Await().Msgs[0].Subject == reply
}

// steered tests whether a requester can make the user publish to a subject of the requester's choice.
func steered(subject string) func(*stage) bool {
	return func(st *stage) bool {
		st.raw.Do(natstest.SubOp(subject, "", "3"))
		return st.answersOn("alarms.fire", subject)
	}
}

// requests tests whether the user receives the answer of another client's service.
func requests(subject string) func(*stage) bool {
	return func(st *stage) bool {
		sub, err := st.owner.Subscribe(subject, func(m *nats.Msg) { _ = m.Respond([]byte("done")) })
		if err != nil {
			st.t.Fatal(err)
		}
		if err := errors.Join(sub.SetPendingLimits(-1, -1), st.owner.Flush()); err != nil {
			st.t.Fatal(err)
		}
		return st.client(func(ctx context.Context, _ jetstream.JetStream, nc *nats.Conn) error {
			_, err := nc.RequestWithContext(ctx, subject, nil)
			return err
		})
	}
}

// serves runs a micro service with the user's credential, and calls it.
func serves(subject string) func(*stage) bool {
	return func(st *stage) bool {
		return st.client(func(ctx context.Context, _ jetstream.JetStream, nc *nats.Conn) error {
			_, err := micro.AddService(nc, micro.Config{Name: "calc", Version: "1.0.0", Endpoint: &micro.EndpointConfig{Subject: subject,
				Handler: micro.HandlerFunc(func(r micro.Request) { _ = r.Respond([]byte("42")) })}})
			if err != nil {
				return err
			}
			if err := nc.FlushWithContext(ctx); err != nil {
				return err
			}
			for _, asked := range []string{subject, "$SRV.PING.calc"} {
				if _, err := st.owner.RequestWithContext(ctx, asked, nil); err != nil {
					return err
				}
			}
			return nil
		})
	}
}

// leaf connects as a leaf node.
func leaf(st *stage) bool {
	_, ok := st.dialLeaf()
	return ok
}

// leafPublishes tests whether the user, as a leaf node, can publish to a subject that it is not granted.
func leafPublishes(subject string) func(*stage) bool {
	return func(st *stage) bool {
		write, ok := st.dialLeaf()
		if !ok || !write("LMSG "+subject+" 5\r\nhello") {
			return false
		}
		return st.ear.Await().Msgs[0].Subject == subject
	}
}

// leafHears tests whether the user, as a leaf node, receives a subject that it is not granted.
func leafHears(sub, published string) func(*stage) bool {
	return func(st *stage) bool {
		write, ok := st.dialLeaf()
		if !ok || !write("LS+ "+sub) {
			return false
		}
		st.ear.Do(natstest.PubOp(published, "", "for another"))
		return write("PING") && strings.Contains(strings.Join(st.leafIn, ""), "for another")
	}
}
