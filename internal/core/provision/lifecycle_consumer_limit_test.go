package provision_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// TestFullStream: a holder whose durable has no room gets no record either.
func TestFullStream(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "joint")
	for i, refused := range []bool{true, false} {
		most := i + 1 // the standing durable is there
		c := load(t, edit{"resources.yaml", "deny_delete: true,", fmt.Sprintf("deny_delete: true, max_consumers: %d,", most)})
		w.apply(t, c)
		p := w.activate(t, c)
		if !refused {
			apply(t, p)
			continue
		}
		wantLines(t, p, "create record tiny_main/user.alice", "refuse consumer LOG_main/log_alice")
		wantRefused(t, p, "stream LOG_main has 1 consumers, and its limit is 1: ")
		if _, err := w.bucket(t, "main").Get("user.alice"); !errors.Is(err, nats.ErrKeyNotFound) {
			t.Errorf("record of the refused holder: got %v, want none", err)
		}
	}
}

// If only the broker knows the limit, it refuses the consumer, and the error has a hint.
func TestRefusedConsumer(t *testing.T) {
	t.Parallel()
	w, c := newWorld(t, "joint", func(o *server.Options) { o.JetStreamLimits.DefaultMaxConsumers = 1 }), load(t)
	w.apply(t, c)
	var step *provision.StepError
	err := w.activate(t, c).Apply(bounded(t), nil)
	if !errors.As(err, &step) || !strings.Contains(err.Error(), "(10026)") || !strings.Contains(step.Hint(), "provision space NAME") {
		t.Errorf("got %v, want error 10026 with a hint", err)
	}
}

// The consumer limit of a stream that sets none, on a broker that reports a thousand consumers.
func TestRoom(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "joint", func(o *server.Options) { o.JetStream = false })
	may := load(t, edit{"rows.yaml", "- {id: KEEP-INDEX,", "- {id: KEEP-USAGE, profile: keeper, api: INFO, class: mediated, cite: \"§4\"}\n- {id: KEEP-INDEX,"})
	var have int
	var account string
	nc := w.server.Connect(t, w.accounts["main"].User(t, jwt.Permissions{}))
	if _, err := nc.Subscribe("$JS.API.>", func(m *nats.Msg) {
		answer := `{"error":{"code":404,"err_code":10014}}`
		switch tail := strings.TrimPrefix(m.Subject, "$JS.API."); {
		case tail == "INFO":
			answer = account
		case tail == "STREAM.INFO.LOG_main":
			answer = fmt.Sprintf(`{"config":{"max_consumers":-1,"num_replicas":3},"state":{"consumer_count":%d}}`, have)
		case strings.HasPrefix(tail, "STREAM.MSG.GET."):
			answer = `{"error":{"code":404,"err_code":10037}}`
		}
		m.Respond([]byte(answer)) //nolint:errcheck // who asked sees that nothing comes
	}); err != nil {
		t.Fatal(err)
	}
	if err := nc.Flush(); err != nil {
		t.Fatal(err)
	}
	limit := func(n int) string {
		data, err := json.Marshal(map[string]any{"limits": map[string]any{"max_consumers": n}})
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	for _, c := range []struct {
		name    string
		have    int
		account string
		want    string // the reported limit; "" if there is room
	}{
		{"below the default, and nobody is asked", 999, "", ""},
		{"the account names none", 1000, limit(-1), "its limit is 1000"},
		{"the account names enough", 1000, limit(100000), ""},
		{"the account is full", 100000, limit(100000), "its limit is 100000"},
		{"the account names one for three replicas", 1000, `{"tiers":{"R1":{"limits":{"max_consumers":5000}},"R3":{"limits":{"max_consumers":900}}}}`, "its limit is 900"},
	} {
		have, account = c.have, c.account
		got := w.activate(t, may).Refused()
		if reason := fmt.Sprint(got); (len(got) > 0) != (c.want != "") || !strings.Contains(reason, c.want) {
			t.Errorf("%s: got %v, want %q", c.name, got, c.want)
		}
	}
	have = 1000
	if d := cmp.Diff(0, len(w.activate(t, load(t)).Refused())); d != "" {
		t.Errorf("a contract whose profile may not ask: refused %s", d)
	}
}
