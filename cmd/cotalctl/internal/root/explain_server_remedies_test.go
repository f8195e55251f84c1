//go:build integration

package root_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// answerRemedy follows one answer of TestExplainAsksTheServer.
type answerRemedy struct {
	name   string
	says   string                     // a pattern for the remedy, with a group for each value to take from it
	fails  func() error               // the client before; nil if it has no fault
	follow func(value []string) error // does what the answer says, and then runs the client
}

// followAnswers follows the remedies in their order. Each answer must have one.
func followAnswers(t *testing.T, answers map[string]string, remedies ...[]answerRemedy) {
	for _, r := range slices.Concat(remedies...) {
		answer, asked := answers[r.name]
		if !asked { // -run has left it out
			continue
		}
		delete(answers, r.name)
		t.Log("following:", r.name)
		if r.fails != nil {
			rig.FailureOf(t, r.fails())
		}
		if err := r.follow(rig.PrintedValues(t, answer, "(?s)"+r.says)); err != nil {
			t.Errorf("%s: after the remedy, got %v", r.name, err)
		}
	}
	for name := range answers {
		t.Errorf("%s: the remedy is not followed", name)
	}
}

func restartEdited(s *rig.ForeignServer, pattern, with string) {
	s.Shutdown()
	s.WaitForShutdown()
	rig.ReplaceInFile(s.T, s.Conf, pattern, with)
	s.Server = natstest.StartConfigured(s.T, s.Conf)
}

func shopStream(s *rig.ForeignServer, name string) jetstream.Stream {
	return natstest.Must(s.JS("shop").Stream(s.T.Context(), name))(s.T)
}

// requests returns a client that makes one request. An error of JetStream in the answer is an error too.
func requests(s *rig.ForeignServer, user, subject, body string, options ...nats.Option) func() error {
	return func() error {
		nc := natstest.Must(natstest.Dial(s.As(user), append(options, connect.Quiet())...))(s.T)
		defer nc.Close()
		_, err := rig.ActingUser{Conn: nc}.Request(subject, body)
		return err
	}
}

func loginRemedies(shop, hashed *rig.ForeignServer) []answerRemedy {
	login := func(at *rig.ForeignServer, user string) func() error {
		return func() error { return rig.TryLogin(at.As(user)) }
	}
	return []answerRemedy{
		{"no login", "If it has none, give it one", login(shop, ""), func([]string) error { return rig.TryLogin(shop.As("web")) }},
		{"wrong password", `the one at (\S+):(\d+):\d+\.\ndo +Use the one that the server has`, login(shop, "web:other"), func(v []string) error {
			lines := strings.Split(string(natstest.Must(os.ReadFile(v[0]))(shop.T)), "\n")
			line := lines[natstest.Must(strconv.Atoi(v[1]))(shop.T)-1]
			return rig.TryLogin(shop.As("web:" + rig.PrintedValues(shop.T, line, `user: web, password: (\w+)`)[0]))
		}},
		{"unknown user", `has no user (\w+);.*add the user and reload`, login(shop, "wbe"), func(v []string) error {
			shop.ReloadWith("{user: web,", "{user: "+v[0]+", password: pw}, {user: web,")
			return rig.TryLogin(shop.As("wbe"))
		}},
		{"the login works", `expects the name (\w+) and its password`, nil, func(v []string) error { return rig.TryLogin(shop.As(v[0])) }},
		{"hashed no_auth_user", "Name a user without a password, and with few permissions", login(hashed, ""), func([]string) error {
			restartEdited(hashed, "password: '.*'", "permissions: {publish: news, subscribe: news}")
			return rig.TryLogin(hashed.As(""))
		}},
	}
}

func requestRemedies(shop *rig.ForeignServer) []answerRemedy {
	const imports, exports = `In account WEB, add to imports: ([^\n]+)`, `In account SHOP, add to exports: ([^\n]+)`
	price := requests(shop, "web", "price", "")
	news := requests(shop, "web", "news", "")
	shop.Serve("shop", "news")
	shop.Serve("web", "orders.new")
	return []answerRemedy{
		{"misspelt subject", `They subscribe to: ([\w.]+)`, requests(shop, "shop", "stock.Count", ""), func(v []string) error {
			return requests(shop, "shop", v[0], "")()
		}},
		{"renamed import", `Use (\S+) in the client`, requests(shop, "web", "stock.count", ""), func(v []string) error {
			return requests(shop, "web", v[0], "")()
		}},
		{"not imported", imports, price, func(v []string) error {
			shop.ReloadWith("imports: [", "imports: ["+v[0]+", ")
			return price()
		}},
		{"stream for a service", exports + `\s+` + imports, news, func(v []string) error {
			shop.ReloadWith("exports: [", "exports: ["+v[0]+", ")
			shop.ReloadWith("imports: [", "imports: ["+v[1]+", ")
			return news()
		}},
		{"the service is there", "Try again", nil, func([]string) error { return requests(shop, "shop", "price", "")() }},
		{"private inbox", `Connect with the inbox prefix (\w+)`, requests(shop, "tight", "orders.new", ""), func(v []string) error {
			return requests(shop, "tight", "orders.new", "", nats.CustomInboxPrefix(v[0]))()
		}},
	}
}

func accountRemedies(shop, plain *rig.ForeignServer) []answerRemedy {
	const ping, names = "$SYS.REQ.SERVER.PING", "$JS.API.STREAM.NAMES"
	const enable = "Set (jetstream: enabled) in the account,? and reload the server"
	t, store := shop.T, shop.T.TempDir()
	addJobs := requests(plain, "", "$JS.API.STREAM.CREATE.JOBS", `{"name":"JOBS"}`)
	addBucket := func() error {
		_, err := shop.JS("idle").CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "a"})
		return err
	}
	enableForOneCall := func(v []string) error {
		shop.ReloadWith("IDLE {", "IDLE {"+v[0]+", ")
		defer shop.ReloadWith("IDLE {"+v[0]+", ", "IDLE {")
		return addBucket()
	}
	return []answerRemedy{
		{"JetStream is off", "add a jetstream block", addJobs, func([]string) error {
			restartEdited(plain, "listen", fmt.Sprintf("jetstream {store_dir: %q}\nlisten", store))
			return addJobs()
		}},
		{"off in the account", enable, addBucket, enableForOneCall},
		{"unknown text", enable, addBucket, enableForOneCall},
		{"system account", "Log in as a user of another account", requests(shop, "sys", names, ""), func([]string) error {
			return requests(shop, "shop", names, "")()
		}},
		{"not the system account", "Log in as a user of the system account", requests(shop, "shop", ping, ""), func([]string) error {
			return requests(shop, "sys", ping, "")()
		}},
		{"stream of another account", `NewWithAPIPrefix\(nc, "(\S+)"\)`, requests(shop, "web", "$JS.API.STREAM.INFO.ORDERS", ""), func(v []string) error {
			_, err := natstest.Must(jetstream.NewWithAPIPrefix(shop.Dial("web"), v[0]))(t).Stream(rig.Bounded(t), "ORDERS")
			return err
		}},
	}
}

func streamRemedies(shop *rig.ForeignServer) []answerRemedy {
	t, js := shop.T, shop.JS("shop")
	add := func(name, setting string) func() error {
		return requests(shop, "shop", "$JS.API.STREAM.CREATE."+name, fmt.Sprintf(`{"name":%q,%s}`, name, setting))
	}
	addBig := add("BIG", `"max_bytes":2000000`)
	order := requests(shop, "shop", "orders.eu.new", "")
	job := requests(shop, "shop", "jobs", "")
	return []answerRemedy{
		{"misspelt stream", `did you mean "(\w+)"`, requests(shop, "shop", "$JS.API.STREAM.INFO.orders", ""), func(v []string) error {
			return requests(shop, "shop", "$JS.API.STREAM.INFO."+v[0], "")()
		}},
		{"subject of no stream", `store: \S+ in (\w+),.*correct one of them`, order, func(v []string) error {
			config := shopStream(shop, v[0]).CachedInfo().Config
			config.Subjects = []string{"orders.>"}
			natstest.Must(js.UpdateStream(t.Context(), config))(t)
			return order()
		}},
		{"full stream", `Stream (\w+) has.*Raise its limit \(max_msgs`, job, func(v []string) error {
			config := shopStream(shop, v[0]).CachedInfo().Config
			config.MaxMsgs++
			natstest.Must(js.UpdateStream(t.Context(), config))(t)
			return job()
		}},
		{"replicas alone", `set replicas to (\d)`, add("R", `"num_replicas":3`), func(v []string) error {
			return cmp.Or(add("R", `"num_replicas":`+v[0])(), js.DeleteStream(t.Context(), "R")) // the account has room for one more stream
		}},
		{"account's disk", `raise (\w+) of the account`, addBig, func(v []string) error {
			shop.ReloadWith(v[0]+": 1MB", v[0]+": 3MB")
			return addBig()
		}},
	}
}

func consumerRemedies(shop *rig.ForeignServer) []answerRemedy {
	t, orders := shop.T, shopStream(shop, "ORDERS")
	reads := func(name string) func() error {
		return func() error {
			consumer, err := orders.Consumer(t.Context(), name)
			if err != nil {
				return err
			}
			batch := natstest.Must(consumer.FetchNoWait(1))(t)
			if <-batch.Messages() == nil {
				return cmp.Or(batch.Error(), errors.New("no message"))
			}
			return nil
		}
	}
	set := func(config jetstream.ConsumerConfig) error {
		_, err := natstest.Must(orders.CreateOrUpdateConsumer(t.Context(), config))(t).Next(jetstream.FetchMaxWait(rig.Patience))
		return err
	}
	return []answerRemedy{
		{"misspelt consumer", `has no consumer (\w+);.*create the consumer`, reads("stuk"), func(v []string) error {
			return set(jetstream.ConsumerConfig{Durable: v[0]})
		}},
		{"nothing acknowledged", "raise max_ack_pending", reads("stuck"), func([]string) error {
			return set(jetstream.ConsumerConfig{Durable: "stuck", MaxAckPending: 3, AckWait: time.Hour})
		}},
		{"filter matches nothing", `which stores \[(\S+)\].*Correct the filter`, reads("typo"), func(v []string) error {
			return set(jetstream.ConsumerConfig{Durable: "typo", FilterSubject: v[0]})
		}},
	}
}

func leafRemedies(hub, leaf *rig.ForeignServer, leafPort string) []answerRemedy {
	t, secret := hub.T, requests(leaf, "", "secret", "")
	copied := requests(leaf, "", "$JS.API.STREAM.MSG.GET.KV_places", `{"last_by_subj":"PLACES"}`)
	return []answerRemedy{
		{"port for leaf nodes", `Clients connect to port (\d+)`, func() error { return rig.TryLogin("127.0.0.1:" + leafPort) }, func(v []string) error {
			return rig.TryLogin("127.0.0.1:" + v[0])
		}},
		{"stream of another domain", `--js-domain (\w+)`, requests(leaf, "", "$JS.API.STREAM.INFO.CENTRAL", ""), func(v []string) error {
			_, err := natstest.Must(jetstream.NewWithDomain(leaf.Dial(""), v[0]))(t).Stream(rig.Bounded(t), "CENTRAL")
			return err
		}},
		// The server reports the mirror's error only between its attempts, and then D066 comes first.
		{"origin never heard", `Stream (\w+) has never heard from its origin \S+\n.*?do +Check the origin's name`, copied, func(v []string) error {
			hub.Stream("", jetstream.StreamConfig{Name: "PLACES"})
			natstest.OK(t, requests(hub, "", "PLACES", "")())
			natstest.OK(t, leaf.JS("").DeleteStream(t.Context(), v[0])) // it is empty, and a mirror's origin cannot be changed
			leaf.Stream("", jetstream.StreamConfig{Name: v[0], Mirror: &jetstream.StreamSource{Name: "PLACES", Domain: "hub"}})
			natstest.Until(t, "the mirror has the message", func() bool { return copied() == nil })
			return nil
		}},
		{"denied at the leaf", `Narrow (\w+) in deny_exports`, secret, func(v []string) error {
			restartEdited(leaf, `\[`+v[0]+`\]`, "["+v[0]+".inner]")
			natstest.Until(t, "the leaf knows the hub's service", func() bool { return leaf.GlobalAccount().SubscriptionInterest("secret") })
			return secret()
		}},
	}
}
