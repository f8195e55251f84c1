package probe

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
)

func TestAround(t *testing.T) {
	ops := Around(Model(jwt.Permissions{Pub: jwt.Permission{Allow: []string{"a.b.c", "$JS.API.CONSUMER.INFO.S.d"}},
		Sub: jwt.Permission{Allow: []string{"jobs.* q"}}}))
	seen := map[string]int{}
	for _, op := range ops {
		seen[op.String()]++
	}
	if len(seen) != len(ops) {
		t.Errorf("%d operations, of which %d differ", len(ops), len(seen))
	}
	for op, want := range map[string]int{
		"publish a.b.c": 1, "publish a.zzb.c": 1, "publish a.*.c": 1, "publish a.c": 1, "publish a.x.b.c": 1, "publish a.b.c.x": 1,
		"subscribe a.b.c": 1, "publish jobs.any": 1, "subscribe jobs.> in queue q": 1, "subscribe jobs.*": 1,
		"subscribe jobs.* in queue other": 1, "publish $JS.API.CONSUMER.DELETE.S.d": 1, "publish $JS.API.STREAM.PURGE.S": 1,
		"publish a.>.c": 0,
	} {
		if seen[op] != want {
			t.Errorf("%s: %d times, want %d", op, seen[op], want)
		}
	}
}

func TestReportCountsOnce(t *testing.T) {
	r, u := NewReport(), &User{Name: "u", Expected: Model(jwt.Permissions{Pub: jwt.Permission{Allow: []string{"a"}}})}
	for range 2 {
		r.Add(u, Pub("a"), Allowed, "n1")
		r.Add(u, Pub("a"), Refused, "n2")
		r.Add(u, Pub("b\x1b"), Allowed, "")
		r.Add(u, Pub("c"), NotAsked, "")
	}
	var got strings.Builder
	r.Write(&got, false)
	want := "u on n2: publish a: refused, expected allowed\nu: publish b\ufffd: allowed, expected refused\n2 allowed, 0 refused\n" +
		"partial: probed 2 operations, 2 disagreements, 0 residuals\n"
	if d := cmp.Diff(want, got.String()); d != "" {
		t.Error(d)
	}
}
