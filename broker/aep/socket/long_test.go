//go:build integration && long

package socket_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/aep/socket"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const crowd = 10_000

// TestLongManySockets runs the clients in a second process, so that only the instance's memory is measured and there are enough file
// descriptors.
func TestLongManySockets(t *testing.T) {
	if url := os.Getenv("CROWD_URL"); url != "" {
		openCrowd(t, url, os.Getenv("CROWD_TOKEN"))
		return
	}
	r := rig{Space: aeptest.New(t, aeptest.Options{})}
	r.a, r.b = r.serve(socket.Limits{PartySockets: crowd}), r.Serve()
	other := open(t, r.a, r.Token("db-owner"), "consumer", "")
	other.subscribe("s", "other", "")
	emitter, seq := open(t, r.a, r.Token("deployer"), "emitter", ""), 0
	latency := func() time.Duration {
		var times []time.Duration
		for range 101 {
			start := time.Now()
			seq++
			emitter.send(event("other", seq))
			other.wantBytes(event("other", seq))
			times = append(times, time.Since(start))
		}
		slices.Sort(times)
		return times[50]
	}
	alone, before := latency(), memory()

	clients := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestLongManySockets$")
	clients.Env = append(os.Environ(), "CROWD_URL="+r.a.URL, "CROWD_TOKEN="+r.Token("all"))
	hold, _ := clients.StdinPipe()
	out, _ := clients.StdoutPipe()
	natstest.OK(t, clients.Start())
	if line, _ := bufio.NewReader(out).ReadString('\n'); line != "open\n" {
		t.Fatalf("the clients say %q", line)
	}
	aeptest.Eventually(t, "all claims", func() bool { return len(r.b.Router.Roster(r.b.Login("viewer"))) == crowd+1 })
	each, beside := (memory()-before)/crowd, latency()
	t.Logf("%d KiB for a socket with a claim and a subscription; another party's event takes %s, and took %s", each>>10, beside, alone)
	if each > 64<<10 || beside > 20*alone {
		t.Error("want at most 64 KiB, and at most 20 times as long")
	}
	if _, status := tryDial(r.a, "?access_token="+r.Token("all"), nil); status != http.StatusTooManyRequests {
		t.Errorf("one more socket gets status %d", status)
	}
	hold.Close()
	_ = clients.Wait()
	aeptest.Eventually(t, "the end of all", func() bool { return r.a.Sockets.Open() == 2 && len(r.b.Router.Roster(r.b.Login("viewer"))) == 1 })
}

func openCrowd(t *testing.T, url, token string) {
	var all []*client
	for i := range crowd {
		ws, _, err := websocket.Dial(t.Context(), url+"/socket?access_token="+token, nil)
		natstest.OK(t, err)
		c := &client{t, ws}
		c.sendAndWant(strings.Replace(hello("both", cancels), "{", fmt.Sprintf(`{"sessions":["s%d"],`, i), 1), `{"type":"hello"}`)
		c.subscribe("s", "never", "")
		all = append(all, c)
	}
	fmt.Println("open")
	_, _ = io.Copy(io.Discard, os.Stdin)
	runtime.KeepAlive(all)
}

func memory() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapInuse + m.StackInuse
}

func TestLongSleepingSubscriber(t *testing.T) {
	const n = 100_000
	r := rig{Space: aeptest.New(t, aeptest.Options{})}
	r.a, r.b = r.Serve(), r.Serve()
	emitter, sleeper := open(t, r.a, r.Token("coder"), "emitter", ""), open(t, r.b, r.Token("viewer"), "consumer", "")
	sleeper.subscribe("s", "sleep", "")
	padding, start := `"subject":"`+strings.Repeat("x", 200)+`"`, time.Now()
	for seq := range n {
		emitter.send(event("sleep", seq, padding))
	}
	emitter.sync()
	stored := time.Now()
	for seq := range n {
		sleeper.wantBytes(event("sleep", seq, padding))
	}
	t.Logf("stored in %s, read in %s", stored.Sub(start), time.Since(stored))
}
