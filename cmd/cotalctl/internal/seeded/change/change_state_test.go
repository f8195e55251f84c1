//go:build integration

package change

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file reads the streams and consumers of the server, and checks what a run of apply did to them.

type changeStream struct {
	*server.StreamInfo
	account   string
	consumers []*server.ConsumerInfo
}

type changeState []changeStream

func (s changeStream) name() string { return s.Config.Name }

// id identifies the stream, or one of its consumers, on the server.
func (s changeStream) id(consumer string) string { return changeID(s.account, s.name(), consumer) }

func changeID(account, stream, consumer string) string {
	return strings.TrimSuffix(account+" "+stream+"/"+consumer, "/")
}

func (s changeStream) consumer(name string) (*server.ConsumerInfo, bool) {
	return changeFind(s.consumers, func(c *server.ConsumerInfo) bool { return c.Name == name })
}

// subjects returns the test's subjects that the stream stores and the consumer's filters admit.
func (s changeStream) subjects(c *server.ConsumerInfo) []string {
	return slices.DeleteFunc(changeSubjectsIn(s.Config.Subjects...), func(subject string) bool { return !changeAdmits(c, subject) })
}

func changeAdmits(c *server.ConsumerInfo, subject string) bool {
	if c.Config.FilterSubject != "" {
		return changeMatches(subject, c.Config.FilterSubject)
	}
	return len(c.Config.FilterSubjects) == 0 || changeMatches(subject, c.Config.FilterSubjects...)
}

func (s changeStream) holds(seq uint64) bool {
	return s.State.Msgs > 0 && s.State.FirstSeq <= seq && seq <= s.State.LastSeq && !slices.Contains(s.State.Deleted, seq)
}

func (s changeStream) expiresSoon() bool {
	return s.State.Msgs > 0 && s.Config.MaxAge > 0 && time.Since(s.State.FirstTime)+time.Minute > s.Config.MaxAge
}

// consumed reports whether the server may remove a message by itself, because a consumer without acknowledgements has delivered it.
func (s changeStream) consumed(seq uint64) bool {
	return s.Config.Retention != server.LimitsPolicy && slices.ContainsFunc(s.consumers, func(c *server.ConsumerInfo) bool {
		return c.Config.AckPolicy == server.AckNone && (seq <= c.Delivered.Stream || c.PushBound)
	})
}

func (s changeState) stream(account, name string) (changeStream, bool) {
	return changeFind(s, func(one changeStream) bool { return one.account == account && one.name() == name })
}

// settings returns the configuration of every stream and consumer by id.
func (s changeState) settings() map[string]string {
	out := map[string]string{}
	for _, stream := range s {
		out[stream.id("")] = string(changeJSON(stream.Config))
		for _, c := range stream.consumers {
			out[stream.id(c.Name)] = string(changeJSON(c.Config))
		}
	}
	return out
}

func changeDecode[T any](t *changeTarget, answer *nats.Msg) (out T) {
	if answer == nil {
		t.Fatal("the server refused a request of the outsider")
	}
	natstest.OK(t, json.Unmarshal(answer.Data, &out))
	return out
}

// state reads the streams of all accounts.
func (w *changeWorld) state() (state changeState) {
	for _, c := range w.outsiders {
		var requests []changeRequest
		names := changeDecode[server.JSApiStreamNamesResponse](w.target, c.ask(changeRequest{"$JS.API.STREAM.NAMES", ""})[0])
		for _, name := range names.Streams {
			requests = append(requests, changeRequest{"$JS.API.STREAM.INFO." + name, `{"deleted_details":true}`},
				changeRequest{"$JS.API.CONSUMER.LIST." + name, ""})
		}
		for pair := range slices.Chunk(c.ask(requests...), 2) {
			info := changeDecode[server.JSApiStreamInfoResponse](w.target, pair[0])
			list := changeDecode[server.JSApiConsumerListResponse](w.target, pair[1])
			for _, made := range list.Consumers { // a consumer notices its subscriber only after a while
				to := made.Config.DeliverSubject
				made.PushBound = made.PushBound || to != "" && w.target.hasInterest(c.account, to)
			}
			state = append(state, changeStream{info.StreamInfo, c.account, list.Consumers})
		}
	}
	return state
}

// files returns the text of the files that say who may log in, and of the credentials.
func (w *changeWorld) files() (text string) {
	for _, file := range append(w.target.accountFiles(), w.target.glob(filepath.Join(w.out(), "*.*.*"))...) {
		text += w.target.read(file)
	}
	return text
}

// giveUp notes the messages of a stream that --force has changed to interest retention. The server removes some of them only at the next
// change of a consumer.
func (w *changeWorld) giveUp(old changeStream, after changeState) {
	now, ok := after.stream(old.account, old.name())
	if ok && now.Config.Retention == server.InterestPolicy && old.Config.Retention != server.InterestPolicy {
		w.givenUp[old.id("")] = old.State.LastSeq
	}
}

// checkMessages checks a stream that a run had no consent to harm: no message is gone or expires within a minute, and it is not sealed.
func (w *changeWorld) checkMessages(old changeStream, after changeState) {
	now, ok := after.stream(old.account, old.name())
	if !ok || !now.Created.Equal(old.Created) {
		w.fail("a stream is deleted", "%s", old.name())
		return
	}
	gone := 0
	for seq := max(old.State.FirstSeq, w.givenUp[old.id("")]+1); seq <= old.State.LastSeq; seq++ {
		if old.holds(seq) && !old.consumed(seq) && !now.holds(seq) {
			gone++
		}
	}
	w.counts["stored messages watched"] += int(old.State.Msgs)
	differences := changeDifferences(string(changeJSON(old.Config)), string(changeJSON(now.Config)))
	switch {
	case gone > 0 && differences == "":
		w.fail("messages are gone without --force, by a change of consumers", "%s lost %d of %d", old.name(), gone, old.State.Msgs)
	case gone > 0:
		w.fail("messages are gone without --force", "%s lost %d of %d: %s", old.name(), gone, old.State.Msgs, differences)
	case now.expiresSoon() && (old.Config.MaxAge == 0 || now.Config.MaxAge < old.Config.MaxAge):
		w.fail("messages are about to expire without --force", "%s: %s", old.name(), differences)
	}
	if now.Config.Sealed && !old.Config.Sealed {
		w.fail("a stream is sealed without --force", "%s can never be written again", old.name())
	}
}

// checkForeign checks that a run left the stranger's streams and consumers alone, except those that its flags give up.
func (w *changeWorld) checkForeign(before, after map[string]string, flags []string) {
	for _, id := range slices.Sorted(maps.Keys(w.made)) {
		made := w.made[id]
		if !made.stranger || before[id] == "" {
			continue
		}
		w.counts["foreign streams and consumers watched"]++
		_, name, _ := strings.Cut(id, " ")
		what := "stream"
		if strings.Contains(name, "/") {
			what = made.style.String()
		}
		made.lent = made.lent || slices.ContainsFunc(w.inForce.Profiles, func(p changeProfile) bool {
			return slices.ContainsFunc(p.Lines, func(l changeLine) bool { return l.lends(p.Name, name) })
		})
		switch w.made[id] = made; {
		case before[id] == after[id]:
			continue
		case slices.Contains(flags, changeAdopt+"="+strings.TrimPrefix(name, "KV_")), slices.Contains(flags, changeAdopt+"="+name):
			w.counts["adopted"]++
		case after[id] == "" && what != "stream" && (!made.style.Durable || made.lent) && slices.Contains(flags, changeDeleteConsumers):
		case after[id] != "" && w.attempted.provides(name) && made.asClient:
			w.counts["taken over as a client's"]++
		case after[id] == "":
			w.fail("the stranger's "+what+" is deleted", "%s", name)
		default:
			w.fail("the stranger's "+what+" is changed", "%s: %s", name, changeDifferences(before[id], after[id]))
		}
		delete(w.made, id)
	}
}

// couldBeAClients reports whether a line in force lets a client make this very pull consumer. A server does not say who has made one.
func (w *changeWorld) couldBeAClients(name, config string) bool {
	var c server.ConsumerConfig
	if json.Unmarshal([]byte(config), &c) != nil || c.DeliverSubject != "" {
		return false
	}
	return slices.ContainsFunc(w.granted, func(p changeProfile) bool {
		return slices.ContainsFunc(p.Lines, func(l changeLine) bool {
			return l.lends(p.Name, name) && server.SubjectMatchesFilter(cmp.Or(c.FilterSubject, ">"), l.patterns()[0])
		})
	})
}

// provides reports whether apply makes the consumer STREAM/NAME.
func (p changePolicy) provides(name string) bool {
	return slices.ContainsFunc(p.Profiles, func(f changeProfile) bool {
		return slices.ContainsFunc(f.Lines, func(l changeLine) bool { return l.provided() && l.Store+"/"+l.consumer(f.Name) == name })
	})
}

// lends reports whether the line lets the clients of a profile make the consumer STREAM/NAME.
func (l changeLine) lends(profile, name string) bool {
	return l.Op == "consume" && !l.provided() && l.Store+"/"+l.consumer(profile) == name
}

// changeDifferences lists the keys in which two JSON objects differ.
func changeDifferences(before, after string) string {
	var old, now map[string]any
	if json.Unmarshal([]byte(before), &old) != nil || json.Unmarshal([]byte(after), &now) != nil {
		return before + " → " + after
	}
	all := maps.Clone(old)
	maps.Copy(all, now)
	var out []string
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if a, b := fmt.Sprint(old[key]), fmt.Sprint(now[key]); a != b {
			out = append(out, key+": "+a+" → "+b)
		}
	}
	return strings.Join(out, ", ")
}

// hasInterest is false for a server in another process.
func (t *changeTarget) hasInterest(account, subject string) bool {
	return t.server != nil && natstest.Must(t.server.LookupAccount(account))(t).SubscriptionInterest(subject)
}
