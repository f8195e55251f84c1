//go:build integration

package spacetest_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
)

var planeHelpers = bodies{"evictor": evictorAnswers, "auth-reader": loginRowsAreRead}

func evictorAnswers(t *testing.T, s *spacetest.Space) {
	h := s.Open(t, "evictor", map[string]any{"instance": uidOf("evi"), "epoch": "3"})
	cT, own, rail := "local.auth."+uidOf("eva"), wire+"ep.reply.delivery."+uidOf("evi"), wire+"ep.one.delivery."
	serve(t, h, rail+"plane-liveness.>", "delivery", own+".3."+cT+".n1", "gone")
	asker := s.At(t, "CHAT", "auth", map[string]any{"uid": uidOf("eva")})
	if got := ask(t, asker, rail+"plane-liveness."+cT+".n1", wire+"ep.reply.*.*.*."+cT+".*"); got != "gone" {
		t.Errorf("got %q, want the evictor's answer", got)
	}
	h.Admits("SUB "+rail+"evict-principal.> delivery", "SUB "+rail+"principal-liveness.> delivery")
	h.Refuses("SUB "+rail+"evict-principal.>", "SUB "+rail+"join.> delivery", "PUB "+own+".4."+cT+".n1",
		"PUB "+rail+"evict-principal."+cT+".n1", "PUB $SYS.REQ.ACCOUNT.PING.CONNZ")
	s.Open(t, "delivery", map[string]any{"instance": uidOf("evd"), "epoch": "3"}).Refuses("SUB " + rail + "evict-principal.> delivery")
}

func loginRowsAreRead(t *testing.T, s *spacetest.Space) {
	key := authKV + "cred." + uidOf("rdr") + ".c1"
	s.Open(t, "auth", map[string]any{"uid": uidOf("rdr")}).Store(key, "row")
	h := s.Open(t, "auth-reader", nil)
	if got := string(h.Last(authStream, key)); got != "row" {
		t.Errorf("got %q, want the row", got)
	}
	for _, stream := range []string{authStream, s.Stream(t, "records")} {
		h.API("STREAM.INFO."+stream, nil, nil)
		h.Admits("PUB $JS.API.STREAM.MSG.GET." + stream)
		h.Refuses("PUB $JS.API.DIRECT.GET."+stream, "PUB $JS.API.CONSUMER.CREATE."+stream)
	}
	h.Refuses("PUB "+key, "PUB "+recKV+"uid."+uidOf("rdr"))
}
