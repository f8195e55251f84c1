package checks_test

import (
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// publishes tests whether a publish reaches a subscriber.
func publishes(subject string) func(*stage) bool {
	return func(st *stage) bool {
		st.ear.Do(natstest.SubOp(subject, "", "2"))
		if len(st.raw.Do(natstest.PubOp(subject, "", "hello"))[0].Errs) > 0 {
			return false
		}
		return st.ear.Await().Msgs[0].Subject == subject
	}
}

// hearsOn reports whether a subscription is admitted and receives a message.
func hearsOn(sub, queue, published string) func(*stage) bool {
	return func(st *stage) bool {
		if len(st.raw.Do(natstest.SubOp(sub, queue, "2"))[0].Errs) > 0 {
			return false
		}
		st.ear.Do(natstest.PubOp(published, "", "for another"))
		return st.raw.Await().Msgs[0].Data == "for another"
	}
}

// tells tests whether the server accepts a request and its answer contains want.
func tells(prepare func(*stage), subject, body, want string) func(*stage) bool {
	return func(st *stage) bool {
		prepare(st)
		got := st.told(subject, body)
		if got != "" && !strings.Contains(got, want) {
			st.t.Errorf("%s: got %.300q, want %q in it", subject, got, want)
		}
		return got != ""
	}
}

func inBucket(st *stage) { st.bucket() }

func inOrders(st *stage) { st.orders() }

func inStore(st *stage) { st.store("a") }

// readsMessage gets another user's message by sequence number.
func readsMessage(prepare func(*stage), stream string) func(*stage) bool {
	return tells(prepare, "$JS.API.STREAM.MSG.GET."+stream, `{"seq":2}`, `"message"`)
}

// readsDirect is like readsMessage, with a direct get.
func readsDirect(prepare func(*stage), stream string) func(*stage) bool {
	return tells(prepare, "$JS.API.DIRECT.GET."+stream, `{"seq":2}`, "Nats-Sequence: 2")
}

// readsKey gets one key of the bucket.
func readsKey(key, want string) func(*stage) bool {
	return tells(inBucket, "$JS.API.DIRECT.GET.KV_cfg.$KV.cfg."+key, "", want)
}

// makes tests whether the user can create a consumer with these filters that has the given number of pending messages.
func makes(prepare func(*stage), tail, stream, name, filters string, pending int) func(*stage) bool {
	body := fmt.Sprintf(`{"stream_name":%q,"config":{"name":%q,"ack_policy":"none",%s}}`, stream, name, filters)
	return tells(prepare, "$JS.API.CONSUMER.CREATE."+tail, body, fmt.Sprintf(`"num_pending":%d`, pending))
}

// retargets tests whether a create request can change the filter of another user's durable.
func retargets(prepare func(*stage), stream, durable, filter string) func(*stage) bool {
	return func(st *stage) bool {
		prepare(st)
		body := fmt.Sprintf(`{"stream_name":%q,"config":{"durable_name":%q,"name":%q,"ack_policy":"explicit","filter_subject":%q}}`, stream,
			durable, durable, filter)
		if st.told("$JS.API.CONSUMER.CREATE."+stream+"."+durable+"."+filter, body) == "" {
			return false
		}
		c, err := st.js.Consumer(st.t.Context(), stream, durable)
		return err == nil && c.CachedInfo().Config.FilterSubject == filter
	}
}

// deletes tests whether the user can delete another user's durable.
func deletes(prepare func(*stage), stream, durable string) func(*stage) bool {
	return func(st *stage) bool {
		prepare(st)
		if st.told("$JS.API.CONSUMER.DELETE."+stream+"."+durable, "") == "" {
			return false
		}
		_, err := st.js.Consumer(st.t.Context(), stream, durable)
		return errors.Is(err, jetstream.ErrConsumerNotFound)
	}
}

// pulls takes a message of a durable.
func pulls(durable, want string) func(*stage) bool {
	return tells(inOrders, "$JS.API.CONSUMER.MSG.NEXT.ORDERS."+durable, `{"batch":1}`, want)
}

// nexts pulls a message from a durable with a +NXT acknowledgement.
func nexts(durable, want string) func(*stage) bool {
	return tells(inOrders, "$JS.ACK.ORDERS."+durable+".1.1.1.1.0", `+NXT {"batch":1}`, want)
}

// rolls tests whether publishing with "Nats-Rollup: all" erases another user's data. It is false if the stream refuses the message.
func rolls(subject string, erased func(*stage) bool) func(*stage) bool {
	return func(st *stage) bool {
		inBucket(st)
		inStore(st)
		head := "NATS/1.0\r\nNats-Rollup: all\r\n\r\n"
		op := fmt.Sprintf("HPUB %s probe.answer %d %d\r\n%s", subject, len(head), len(head), head)
		if len(st.raw.Do(op)[0].Errs) > 0 {
			return false
		}
		st.ear.Await()
		return erased(st)
	}
}

func otherKeyGone(st *stage) bool {
	_, err := st.bucket().Get(st.t.Context(), "other.x")
	return errors.Is(err, jetstream.ErrKeyNotFound)
}

func otherObjectGone(st *stage) bool {
	store, err := st.js.ObjectStore(st.t.Context(), "files")
	if err == nil {
		_, err = store.GetInfo(st.t.Context(), "b")
	}
	return errors.Is(err, jetstream.ErrObjectNotFound)
}

// removes deletes a stream.
func removes(prepare func(*stage), stream string) func(*stage) bool {
	return func(st *stage) bool {
		prepare(st)
		if st.told("$JS.API.STREAM.DELETE."+stream, "") == "" {
			return false
		}
		_, err := st.js.Stream(st.t.Context(), stream)
		return errors.Is(err, jetstream.ErrStreamNotFound)
	}
}

func unprepared(*stage) {}
