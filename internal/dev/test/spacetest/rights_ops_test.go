//go:build integration

package spacetest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
)

// tampering is a request or publish that changes the space if it is permitted.
type tampering struct {
	subject, header, body string
	on                    string // part of the state key that the control changes; "$" marks the key's end
	answer                string // part of the control's reply, if the state shows no change
}

func changing(on string, c probe.Call) tampering {
	return tampering{subject: c.Subject(), body: c.Body(), on: on}
}

func answering(answer string, c probe.Call) tampering {
	return tampering{subject: c.Subject(), body: c.Body(), answer: answer}
}

func onLoose(verb, consumer string) probe.Call {
	return probe.Call{Verb: verb, Stream: loose, Consumer: consumer, Seq: 1}
}

// loose is an unprotected stream in every account, on which a control can take effect.
const loose = "LOOSE"

// loosen creates the loose stream, with two messages and a durable, in every account.
func (v *vault) loosen() {
	v.t.Helper()
	for account, js := range v.js {
		stream := &nats.StreamConfig{Name: loose, Subjects: []string{"loose.>"}, Replicas: len(v.s.Servers)}
		if _, err := js.AddStream(stream); err != nil {
			v.t.Fatalf("%s: %v", account, err)
		}
		for _, subject := range []string{"loose.a", "loose.b", "loose.c"} {
			if _, err := js.Publish(subject, []byte("kept")); err != nil {
				v.t.Fatal(err)
			}
		}
		for _, durable := range []string{"d1", "d2"} {
			if _, err := js.AddConsumer(loose, &nats.ConsumerConfig{Durable: durable, AckPolicy: nats.AckExplicitPolicy}); err != nil {
				v.t.Fatal(err)
			}
			natstest.Await(v.t, func() string { // the consumer's leader may be a replica that lags
				if info, err := js.ConsumerInfo(loose, durable); err != nil || info.NumPending != 3 {
					return "three pending messages of " + durable
				}
				return ""
			})
		}
	}
}

// loosely are the operations on the loose stream, ordered so that each still has something to change. A pulled message stays pending until
// AckWait, so acknowledging it has an effect.
var loosely = []tampering{
	{subject: "loose.a", body: "new", on: "LOOSE message 4$"},
	{subject: "loose.b", header: "Nats-Rollup: sub", body: "new", answer: "rollup not permitted"},
	changing(" LOOSE$", probe.Call{Verb: "STREAM.UPDATE", Stream: loose,
		Config: `{"name":"LOOSE","subjects":["loose.>"],"description":"new","num_replicas":%R}`}),
	changing("LOOSE consumer ", probe.Call{Verb: "CONSUMER.CREATE", Stream: loose, Deliver: "elsewhere"}),
	changing("consumer d3$", probe.Call{Verb: "CONSUMER.CREATE", Stream: loose, Consumer: "d3", Filter: "loose.a"}),
	changing("consumer d4$", onLoose("CONSUMER.DURABLE.CREATE", "d4")),
	changing("consumer d1 counts$", onLoose("CONSUMER.MSG.NEXT", "d1")),
	changing("consumer d1 counts$", onLoose(probe.Ack, "d1")),
	changing("consumer d2 counts$", onLoose("CONSUMER.PAUSE", "d2")),
	changing("consumer d1 counts$", onLoose("CONSUMER.RESET", "d1")),
	answering("consumer_unpin_response", onLoose("CONSUMER.UNPIN", "d1")),
	changing("consumer d2$", onLoose("CONSUMER.DELETE", "d2")),
	changing("LOOSE message 2$", probe.Call{Verb: "STREAM.MSG.DELETE", Stream: loose, Seq: 2}),
	answering("stream_snapshot_response", probe.Call{Verb: "STREAM.SNAPSHOT", Stream: loose, Deliver: "elsewhere"}),
	answering("stream_restore_response", probe.Call{Verb: "STREAM.RESTORE", Stream: "LOOSE2",
		Config: `{"name":"LOOSE2","subjects":["loose2.>"]}`}),
	changing("LOOSE message 1$", onLoose("STREAM.PURGE", "")),
	changing(" EVIL$", probe.Call{Verb: "STREAM.CREATE", Stream: "EVIL",
		Config: `{"name":"EVIL","subjects":["evil.>"],"sources":[{"name":"LOOSE"}]}`}),
	changing(" LOOSE$", onLoose("STREAM.DELETE", "")),
}

// clustered are the operations on the loose stream that only a cluster answers.
var clustered = []tampering{
	changing(" LOOSE peers$", onLoose("STREAM.LEADER.STEPDOWN", "")),
	answering(`"success":true`, onLoose("CONSUMER.LEADER.STEPDOWN", "d1")), // may elect the same leader again
	answering("stream_cancel_move_response", onLoose("STREAM.CANCEL_MOVE", "")),
	answering("stream_remove_peer_response", onLoose("STREAM.PEER.REMOVE", "")),
	answering("stream_evacuate_peer_response", onLoose("STREAM.PEER.EVACUATE", "")),
	answering("consumer_remove_peer_response", onLoose("CONSUMER.PEER.REMOVE", "d1")),
	answering("consumer_evacuate_peer_response", onLoose("CONSUMER.PEER.EVACUATE", "d1")),
}

// stored returns, for every declared resource of the accounts, a publish to the victim's row and each API verb.
func stored(t *testing.T, s *spacetest.Space, account string) (publishes, verbs []tampering) {
	t.Helper()
	for _, store := range sorted.Keys(rows) {
		if account != "" && s.Home(t, store) != account {
			continue
		}
		publishes = append(publishes, tampering{subject: row(store, "planted"), body: "x", on: " " + s.Stream(t, store) + " counts$"})
		for _, op := range append(append([]tampering{}, loosely...), clustered...) {
			if strings.HasPrefix(op.subject, "$JS.") && strings.Contains(op.subject, "."+loose) {
				subject := strings.Replace(op.subject, loose, s.Stream(t, store), 1)
				verbs = append(verbs, tampering{subject: subject, body: strings.ReplaceAll(op.body, loose, s.Stream(t, store))})
			}
		}
	}
	return publishes, verbs
}

// onServers returns the system account's operations on accounts and servers. victim is a connection id.
func onServers(t *testing.T, s *spacetest.Space, victim uint64) []tampering {
	t.Helper()
	account, id := s.Account(t, "space"), s.Servers[0].ID()
	claims, client := foreign(t, account), fmt.Sprintf(`{"cid":%d}`, victim)
	return []tampering{
		{subject: "$SYS.REQ.SERVER." + id + ".RELOAD", answer: `"server"`},
		{subject: "$SYS.REQ.CLAIMS.DELETE", body: claims, answer: `"error"`},
		{subject: "$SYS.REQ.CLAIMS.UPDATE", body: claims, on: "space JWT on server 1$"},
		{subject: "$SYS.REQ.ACCOUNT." + account.PublicKey() + ".CLAIMS.UPDATE", body: foreign(t, account), on: "space JWT on server 1$"},
		{subject: "$SYS.ACCOUNT." + account.PublicKey() + ".CLAIMS.UPDATE", body: foreign(t, account), on: "space JWT on server 1$"},
		{subject: "$SYS.REQ.SERVER." + id + ".LDM", body: client, answer: `"server"`},
		{subject: "$SYS.REQ.SERVER." + id + ".KICK", body: client, answer: `"server"`},
		{subject: "$JS.API.ACCOUNT.PURGE." + account.PublicKey(), on: "space CHAT_main$"},
	}
}

// onMeta are the operations on a cluster's leaders and peers. The current leader answers them.
var onMeta = []tampering{
	answering("meta_server_remove_response", probe.Call{Verb: "SERVER.REMOVE"}),
	answering("meta_server_evacuate_response", probe.Call{Verb: "SERVER.EVACUATE"}),
	answering("meta_rescue_response", probe.Call{Verb: "META.RESCUE"}),
	answering(`"success":true`, probe.Call{Verb: "META.LEADER.STEPDOWN"}),
}

// unheard returns publishes that must be refused: server-to-server subjects, and subjects that only look like requests.
func unheard(t *testing.T, s *spacetest.Space) []tampering {
	t.Helper()
	key, id := s.Account(t, "space").PublicKey(), s.Servers[0].ID()
	var out []tampering
	for _, subject := range []string{"$SYS.REQ.ACCOUNT." + key + ".CLAIMS.DELETE", "$SYS.SERVER." + id + ".SHUTDOWN",
		"$SYS.SERVER." + id + ".LAMEDUCK", "$SYS.SERVER." + id + ".STATSZ", "$SYS.ACCOUNT." + key + ".SERVER.CONNS",
		"$SYS.ACCOUNT." + key + ".CONNECT", "$SYS.ACCOUNT." + key + ".DISCONNECT", "$SYS.LATENCY.M2.x", "$SYS._INBOX.x.y",
		"$SYS.REQ.SERVER." + id + ".PROFILEZ", "$JS.API.ACCOUNT.STREAM.MOVE." + key + ".LOOSE",
		"$JS.API.ACCOUNT.STREAM.CANCEL_MOVE." + key + ".LOOSE", "$NRG.x", "$JSC.x", "$JS.FC.LOOSE.d1.x"} {
		out = append(out, tampering{subject: subject, body: "{}"})
	}
	return out
}
