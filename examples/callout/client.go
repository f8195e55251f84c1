//go:build ignore

// This client of the shop in docs/callout.md places an order as Alice, and then prints her invoices.
// It reads NATS_URL, the file "token" and, in operator mode, NATS_CREDS (the path of sentinel.creds).
// You can call your OIDC library instead of reading the file.
// The connect timeout is longer than the two seconds that the server waits for the callout service.
package main

import (
	"log"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// failures counts the logins since the last one that succeeded.
var failures atomic.Int32

// pause is random, and grows while logins fail. Without that, thousands of clients keep each other out after a restart of the server.
func pause(round int) time.Duration {
	if round == 1 {
		failures.Store(0)
	}
	switch n := failures.Load(); n {
	case 0:
		return 250*time.Millisecond + rand.N(500*time.Millisecond)
	case 1: // the client may only have been back before the callout
		return rand.N(300 * time.Millisecond)
	default:
		return rand.N(2 * time.Second << min(n, 4))
	}
}

func token() string {
	failures.Add(1)
	data, err := os.ReadFile("token")
	if err != nil {
		log.Print(err)
	}
	return strings.TrimSpace(string(data))
}

func main() {
	options := []nats.Option{
		nats.CustomInboxPrefix("_INBOX_web.alice"),
		nats.TokenHandler(token),
		nats.IgnoreAuthErrorAbort(), nats.MaxReconnects(-1),
		nats.CustomReconnectDelay(pause), nats.Timeout(5 * time.Second),
	}
	if sentinel := os.Getenv("NATS_CREDS"); sentinel != "" {
		options = append(options, nats.UserCredentials(sentinel))
	}
	nc, err := nats.Connect(os.Getenv("NATS_URL"), options...)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := nc.Subscribe("billing.events.alice.>", func(m *nats.Msg) { log.Printf("%s", m.Data) }); err != nil {
		log.Fatal(err)
	}
	answer, err := nc.Request("orders.create", []byte("socks"), 5*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	log.Printf("%s", answer.Data)
	select {}
}
