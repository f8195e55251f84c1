package aep_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// An emitter receives its commands and stores an event directly on NATS, without an endpoint.
func Example_native() {
	const space, party = aep.Space("main"), "coder"
	nc, err := nats.Connect(nats.DefaultURL, nats.UserCredentials("coder.creds"), nats.CustomInboxPrefix("_INBOX_coder0123456789abcdefg"))
	if err != nil {
		log.Fatal(err)
	}
	defer nc.Close()

	commands := space.Format(aep.Address{Level: "meta", Owner: party, By: "*", Session: "*", Type: "control.>"})
	_, err = nc.Subscribe(commands, func(m *nats.Msg) {
		if e, from, err := space.Read(m.Subject, m.Data); err == nil && e.IsCommand() {
			fmt.Println(from.By, "sent", e.Type)
		}
	})
	if err != nil {
		log.Fatal(err)
	}

	e, err := aep.New(aep.Event{ID: rand.Text(), Type: "session.started", Time: time.Now().Format(time.RFC3339),
		Source: "aep://laptop/agent/coder", Agent: "coder", Session: "s1", Seq: 0})
	if err != nil {
		log.Fatal(err)
	}
	subject, err := space.Subject(e, party, party)
	if err != nil {
		log.Fatal(err)
	}
	js, err := jetstream.New(nc)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := js.Publish(context.Background(), subject, e.Bytes()); err != nil {
		log.Fatal(err)
	}
}
