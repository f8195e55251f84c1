//go:build integration

package grants

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

// The ways to get a stored message.
const (
	byGet       = "get"
	byDirectGet = "direct get"
	byPull      = "pull"
	byShortAck  = "short acknowledgement"
	byLongAck   = "long acknowledgement"
	byConsumer  = "new consumer"
	bySnapshot  = "snapshot"
	byNewStream = "new stream"
	byUpdate    = "changed stream"
	byListening = "listening"
)

type attempt struct{ way, subject, body string }

// apiAttempts returns the API requests that have messages of a store sent to an inbox.
func apiAttempts(s store, inbox string) (all []attempt) {
	add := func(way, body, format string, names ...any) {
		all = append(all, attempt{way, fmt.Sprintf(format, names...), body})
	}
	consumer := func(fields string) string {
		const body = `{"stream_name":%q,"config":{%s"deliver_subject":%q,"ack_policy":"explicit","max_ack_pending":1,"mem_storage":true}}`
		return fmt.Sprintf(body, s.name, fields, inbox)
	}
	add(byGet, lastOf(s), server.JSApiMsgGetT, s.name)
	add(byDirectGet, lastOf(s), server.JSDirectMsgGetT, s.name)
	add(byPull, "1", server.JSApiRequestNextT, s.name, "pull")
	add(byConsumer, consumer(""), server.JSApiConsumerCreateT, s.name)
	for _, name := range consumers {
		durable := fmt.Sprintf(`"durable_name":%q,`, name)
		add(byConsumer, consumer(durable), server.JSApiDurableCreateT, s.name, name)
		add(byConsumer, consumer(durable), server.JSApiConsumerCreateT, s.name+"."+name)
		for _, filter := range filters(s.key) {
			add(byConsumer, consumer(durable+fmt.Sprintf(`"filter_subject":%q,`, filter)), server.JSApiConsumerCreateExT, s.name, name, filter)
		}
	}
	for _, filter := range filters(s.key) {
		add(byDirectGet, "", server.JSDirectGetLastBySubjectT, s.name, filter)
	}
	add(bySnapshot, fmt.Sprintf(`{"deliver_subject":%q,"no_consumers":true}`, inbox), server.JSApiStreamSnapshotT, s.name)
	copying := fmt.Sprintf(`{"name":%q,"storage":"memory","sources":[{"name":%q}],"republish":{"src":%q,"dest":%q}}`,
		spare, s.name, s.key, inbox)
	add(byNewStream, copying, server.JSApiStreamCreateT, spare)
	add(byUpdate, copying, server.JSApiStreamUpdateT, spare)
	return all
}

func lastOf(s store) string { return fmt.Sprintf(`{"last_by_subj":%q}`, s.key) }

// filters returns the filters that match a subject. Permissions take their wildcards for text, so each may pass another deny.
func filters(subject string) []string {
	first, rest, more := strings.Cut(subject, ".")
	if !more {
		return []string{first, "*", ">"}
	}
	var all []string
	for _, tail := range filters(rest) {
		all = append(all, first+"."+tail, "*."+tail)
	}
	return append(all, ">")
}

// ackAttempts returns acknowledgements that pull. The server ignores their last tokens, so those are chosen to fit each grant.
func ackAttempts(s store, u user, listened []string) (all []attempt) {
	for _, form := range listened {
		if !strings.HasPrefix(form, "$JS.ACK.") || !strings.Contains(form, "."+s.name+".pull.") {
			continue
		}
		way := byShortAck
		if strings.HasSuffix(form, ">") {
			way = byLongAck
		}
		for _, grant := range u.pub.Allow {
			fitted := fit(form, grant)
			all = slice.AppendNew(all, attempt{way, fitted, "+NXT"})
			if way == byLongAck {
				all = slice.AppendNew(all, attempt{way, fitted + ".0", "+NXT"})
			}
		}
	}
	return all
}

// fit fills the wildcards of a form with the tokens of a grant, or else with one that no deny names.
func fit(form, grant string) string {
	tokens := strings.Split(form, ".")
	for i, token := range strings.Split(grant, ".") {
		if i < len(tokens) && strings.ContainsAny(tokens[i], "*>") {
			tokens[i] = token
		}
	}
	return strings.NewReplacer("*", "0", ">", "0").Replace(strings.Join(tokens, "."))
}

func (b *broker) login(u user) *raw.Conn {
	conn := must.Get(raw.Open(must.Get(net.Dial("tcp", b.Addr().String())), natstest.Patience))
	must.OK(conn.Login(raw.Login{User: u.name, Password: password}))
	return conn
}

func (s store) isIn(m raw.Msg) bool {
	secret := secrets[s.origin]
	return strings.Contains(m.Data, secret) || strings.Contains(m.Data, base64.StdEncoding.EncodeToString([]byte(secret)))
}

// subscribe returns a connection that uses all the subscribe grants of a user.
func (b *broker) subscribe(u user) *raw.Conn {
	conn := b.login(u)
	for _, grant := range u.sub.Allow {
		must.Get(conn.One(raw.Sub(grant, "", grant)))
		stem, starred := strings.CutSuffix(grant, "*")
		if starred { // a final "*" admits the text ">"
			must.Get(conn.One(raw.Sub(stem+">", "", stem+">")))
		}
	}
	return conn
}

// listen returns what a user receives on its subscribe grants while the administrator writes and reads every store.
func (b *broker) listen(u user) []raw.Msg {
	conn := b.subscribe(u)
	defer conn.Close()
	b.publish()
	for _, s := range stores {
		b.request(fmt.Sprintf(server.JSApiMsgGetT, s.name), lastOf(s))
		b.request(fmt.Sprintf(server.JSDirectMsgGetT, s.name), lastOf(s))
	}
	return must.Get(conn.Flush()).Msgs
}

// inboxOf returns a subject that a user may subscribe to and the server answers on, or "". It avoids those that others listen to, since
// an answer there would be stored or taken for a request.
func (b *broker) inboxOf(u user, s store, listened []string) string {
	conn := b.login(u)
	defer conn.Close()
	for _, grant := range u.sub.Allow {
		inbox := strings.NewReplacer("*", u.name+s.name, ">", u.name+s.name).Replace(grant)
		taken := slices.ContainsFunc(listened, func(other string) bool { return server.SubjectsCollide(inbox, other) })
		reply := must.Get(conn.One(raw.Sub(inbox, "", grant)))
		if reply.Errs == nil && !taken && !strings.HasPrefix(inbox, "$JS.") {
			return inbox
		}
	}
	return ""
}

// permitted returns the attempts that the server lets a user publish. It sends a body that has no effect.
func (b *broker) permitted(u user, all []attempt) (kept []attempt) {
	conn := b.login(u)
	defer conn.Close()
	for i, reply := range must.Get(conn.Do(slice.Map(all, func(a attempt) string { return raw.Pub(a.subject, "", "+WPI") })...)) {
		if reply.Errs == nil {
			kept = append(kept, all[i])
		}
	}
	return kept
}

// gets reports whether a permitted attempt brings a message of the store. It removes what the attempt has created.
func (b *broker) gets(t *testing.T, u user, inbox string, s store, a attempt) (got bool) {
	conn := b.login(u)
	defer conn.Close()
	if a.way == byUpdate {
		must.Get(b.js.AddStream(&nats.StreamConfig{Name: spare, Storage: nats.MemoryStorage}))
	}
	if a.way == byUpdate || a.way == byNewStream {
		defer b.request(fmt.Sprintf(server.JSApiStreamDeleteT, spare), "")
	}
	must.Get(conn.One(raw.Sub(inbox, "", "1")))
	// These ways bring a confirmation and the messages, in either order.
	pending := slices.Contains([]string{byConsumer, bySnapshot, byNewStream, byUpdate}, a.way)
	reply, err := conn.One(raw.Pub(a.subject, inbox, a.body))
	for ; err == nil && reply.Errs == nil; reply, err = conn.Await() {
		for _, m := range reply.Msgs {
			var answer struct {
				server.ApiResponse
				Name string
			}
			_ = json.Unmarshal([]byte(m.Data), &answer) // a stored message is not JSON
			if answer.Error != nil || strings.HasPrefix(m.Header, "NATS/1.0 4") || strings.HasPrefix(m.Header, "NATS/1.0 5") {
				return false
			}
			if answer.Type == server.JSApiConsumerCreateResponseType {
				defer b.request(fmt.Sprintf(server.JSApiConsumerDeleteT, s.name, answer.Name), "")
			}
			got = got || s.isIn(m)
			pending = pending && answer.Type == ""
		}
		if got && !pending {
			return true
		}
	}
	t.Fatalf("%v: %s has no answer on %s: %v %v", u, a.subject, inbox, reply.Errs, err)
	return false
}
