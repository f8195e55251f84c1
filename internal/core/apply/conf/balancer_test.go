package conf

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

func TestSearchThatMissesAServerDoesNotEndTheWait(t *testing.T) {
	r := &rollout{}
	a, b := server{url: "lb", name: "a", holds: true}, server{url: "lb", name: "b", holds: true}
	for i, c := range []struct {
		found []server
		want  []string
	}{
		{[]server{a, b, {url: "lb", name: "c"}}, []string{"c"}},
		{[]server{a, b}, []string{"a server behind lb"}},
		{[]server{a, b, {url: "lb", name: "c", holds: true}}, nil},
	} {
		r.servers = r.atLeastAsMany(c.found)
		if diff := cmp.Diff(c.want, r.lacking()); diff != "" {
			t.Errorf("search %d (-want +got):\n%s", i+1, diff)
		}
	}
}

func TestAnAddressOfOneServerIsSearchedOnce(t *testing.T) {
	listener := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	var greeted atomic.Int64
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			greeted.Add(1)
			fmt.Fprint(conn, "INFO {\"server_id\":\"A\"}\r\n")
			conn.Close()
		}
	}()
	r := &rollout{Request: target.Request{Context: t.Context(), Timeout: natstest.Patience}}
	only := server{url: listener.Addr().String(), id: "A"}
	search := func() int64 {
		if r.greetsAsAnother(only) {
			t.Error("one server is taken for several")
		}
		return greeted.Swap(0)
	}
	if got := search(); got < greeting.BalancerTries {
		t.Errorf("the first poll has made %d connections, want at least %d", got, greeting.BalancerTries)
	}
	if got := search(); got >= greeting.BalancerTries {
		t.Errorf("the second poll has made %d connections, so it has searched again", got)
	}
}
