package spaces_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/spaces"
)

// Tokens are part of stored subjects and keys, so they may never change.
func TestToken(t *testing.T) {
	want := map[string]string{
		"alice":                 "alice",
		"aLice":                 "a_4cice",
		"auth0|123":             "auth0_7c123",
		"auth0_7c123":           "auth0_5f7c123",
		"alice@example.com":     "alice_40example_2ecom",
		"zoë":                   "zo_c3_ab",
		"Alice":                 "h_x3bc51062973c458d5a6f2d8d64a023246354ad7e064b1",
		strings.Repeat("a", 48): strings.Repeat("a", 48),
	}
	got := map[string]string{}
	for id := range want {
		got[id] = spaces.Token(id)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("tokens (-want +got):\n%s", diff)
	}
}

func TestDifferentIDsGetDifferentTokens(t *testing.T) {
	valid := regexp.MustCompile(`^[a-z0-9]+(_[a-z0-9]+)*$`)
	parts := []string{"a", "A", "_", "|", "7c", "5f", "h", "x", ".", "*", ">", " ", "\x00", "\x07", "c", "\xff", strings.Repeat("a", 45)}
	seeded.Check(t, func(t *rapid.T) {
		start := strings.Join(rapid.SliceOfN(rapid.SampledFrom(parts), 0, 4).Draw(t, "start"), "")
		var ids []string
		for _, first := range parts {
			ids = append(ids, start+first, spaces.Token(start+first))
			for _, second := range parts {
				ids = append(ids, start+first+second)
			}
		}
		owners := map[string]string{}
		for _, id := range ids {
			token := spaces.Token(id)
			if !valid.MatchString(token) || len(token) > 48 {
				t.Fatalf("%q gives the invalid token %q", id, token)
			}
			if other, taken := owners[token]; taken && other != id {
				t.Fatalf("%q and %q both give %q", id, other, token)
			}
			owners[token] = id
		}
	})
}

const policyForIDs = `
policy: shop
streams: {MAIL: {subjects: mail.>}}
buckets: {carts: {}}
profiles:
  web:
    publish: mail.{user}.>
    consume: {stream: MAIL, filter: "mail.{user}.>"}
    manage: {stream: MAIL, consumer: "web__{user}", do: reset}
    kv: {bucket: carts, keys: "{user}.>", do: [read, write]}
`

func webWithID(id string) spaces.User {
	return spaces.User{Profile: "web", IDs: map[string]string{"user": id}}
}

func TestIDsKeepUsersApart(t *testing.T) {
	dir, _ := running(t, spaces.Policy{Text: []byte(policyForIDs)})
	long := strings.Repeat("a", 300)
	ids := []string{"a", "A", "a.b", "a_2eb", "*", ">", "cn=a, o=b", "{{name()}}", "007", long + "1", long + "2"}
	for _, id := range ids {
		cred := must.Get(dir.Mint(t.Context(), "", webWithID(id)))
		token := spaces.Token(id)
		want := []any{"web." + token, "_INBOX_web." + token, map[string]string{"user": token}}
		if diff := cmp.Diff(want, []any{cred.Name, cred.Inbox, cred.Tokens}); diff != "" {
			t.Errorf("credential of %q (-want +got):\n%s", id, diff)
		}
		nc := must.Get(dir.Connect(t.Context(), cred, nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))
		t.Cleanup(nc.Close)
		if diff := cmp.Diff([]string{id, id, id}, storeAndRead(t, nc, token, id)); diff != "" {
			t.Errorf("values of %q (-want +got):\n%s", id, diff)
		}
		for _, other := range ids {
			wantAccess(t, nc, spaces.Token(other), other == id)
		}
	}
}

// storeAndRead stores a value, and reads it from the bucket, from the user's consumer, and from that again after a reset.
func storeAndRead(t *testing.T, nc *nats.Conn, token, value string) []string {
	ctx := t.Context()
	js := must.Get(natstest.JetStream(nc))
	carts := must.Get(js.KeyValue(ctx, "carts"))
	must.Get(carts.PutString(ctx, token+".cart", value))
	entry := must.Get(carts.Get(ctx, token+".cart"))
	must.Get(js.Publish(ctx, "mail."+token+".new", []byte(value)))
	config := jetstream.ConsumerConfig{Durable: "web__" + token, FilterSubject: "mail." + token + ".>"}
	consumer := must.Get(js.CreateConsumer(ctx, "MAIL", config))
	first := must.Get(consumer.Next())
	must.OK(first.DoubleAck(ctx))
	must.Get(js.ResetConsumerToSequence(ctx, "MAIL", config.Durable, 1))
	again := must.Get(consumer.Next())
	return []string{string(entry.Value()), string(first.Data()), string(again.Data())}
}

func wantAccess(t *testing.T, nc *nats.Conn, token string, want bool) {
	t.Helper()
	for _, form := range []string{
		"mail.%s.new",
		"$KV.carts.%s.cart",
		"$JS.API.DIRECT.GET.KV_carts.$KV.carts.%s.cart",
		"$JS.API.CONSUMER.MSG.NEXT.MAIL.web__%s",
		"$JS.API.CONSUMER.RESET.MAIL.web__%s",
	} {
		subject := fmt.Sprintf(form, token)
		must.OK(nc.Publish(subject, nil))
		must.OK(nc.FlushTimeout(natstest.Patience))
		refused := strings.Contains(fmt.Sprint(nc.LastError()), `"`+subject+`"`)
		if refused == want {
			t.Errorf("%s: publish %s: refused is %t", nc.Opts.InboxPrefix, subject, refused)
		}
	}
}

func TestMintRefusesBadIDs(t *testing.T) {
	dir, _ := running(t, spaces.Policy{Text: []byte(policyForIDs)})
	must.Get(dir.Mint(t.Context(), "", webWithID("a")))
	for name, u := range map[string]spaces.User{
		"empty":               webWithID(""),
		"unknown placeholder": {Profile: "web", IDs: map[string]string{"user": "a", "usr": "a"}},
		"also a value":        {Profile: "web", IDs: map[string]string{"user": "a"}, Params: map[string]any{"user": "a"}},
	} {
		if _, err := dir.Mint(t.Context(), "", u); !errors.Is(err, spaces.ErrInvalid) {
			t.Errorf("%s: got %v, want %v", name, err, spaces.ErrInvalid)
		}
	}
}

func TestRevokeByID(t *testing.T) {
	dir, _ := running(t, spaces.Policy{Text: []byte(policyForIDs)})
	for _, tt := range []struct {
		name, id, other string
		refused         bool
	}{
		{"address", "ann@example.com", "Ann@example.com", false},
		{"longer than a file name", strings.Repeat("a", 255), "a", false},
		{"token of another id", "bob_2esmith", "bob.smith", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			meant := must.Get(dir.Mint(t.Context(), "", webWithID(tt.id)))
			other := must.Get(dir.Mint(t.Context(), "", webWithID(tt.other)))
			_, err := dir.Revoke(t.Context(), "", "web."+tt.id)
			connects := func(cred *spaces.Credential) bool {
				nc, err := dir.Connect(t.Context(), cred)
				nc.Close()
				return err == nil
			}
			want := map[string]bool{"refused": tt.refused, "the user connects": tt.refused, "the other connects": true}
			got := map[string]bool{"refused": err != nil, "the user connects": connects(meant), "the other connects": connects(other)}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("error %v (-want +got):\n%s", err, diff)
			}
		})
	}
}
