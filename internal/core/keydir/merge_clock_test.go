package keydir

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

// Another program's additions to an account survive, even if the clocks differ and the directory's commands run offline or are killed
// before they push.
func TestNothingAddedIsLost(t *testing.T) {
	all := newWriters(t)
	seeded.Check(t, func(t *rapid.T) {
		w := all.fresh(t)
		own, want := newWritten(), jwt.NewAccountClaims(w.keys[0])
		want.Mappings = jwt.Mapping{}
		for i := range rapid.IntRange(1, 10).Draw(t, "steps") {
			w.now = time.Unix(1e9+rapid.Int64Range(-5, 5).Draw(t, "clock"), 0)
			if rapid.Bool().Draw(t, "ours") {
				own.revoked.Revoke(fmt.Sprint("UOURS", i), w.now)
				w.run(t, own.put, rapid.SampledFrom([]string{pushes, killed, offline}).Draw(t, "end"))
				continue
			}
			add := w.addition(rapid.IntRange(0, 4).Draw(t, "what"), i)
			add(want)
			w.edit(t, add)
		}
		w.run(t, own.put, pushes)
		own.put(want)
		got := flatClaims(t, w.read(t, w.held).Claims)
		for path, v := range flatClaims(t, want) {
			claim, _, _ := strings.Cut(path, "[")
			claim, _, _ = strings.Cut(claim, ".")
			if added := claim == exports || claim == signingKeys || claim == revocations || claim == "mappings" || path == "limits.conn"; added && got[path] != v {
				t.Fatalf("%s: got %q, want %q", path, got[path], v)
			}
		}
	})
}

// addition returns a change by the other program that removes nothing.
func (w *writers) addition(what, i int) func(*jwt.AccountClaims) {
	name, now := fmt.Sprint("THEIRS", i), w.now
	return func(c *jwt.AccountClaims) {
		switch what {
		case 0:
			c.Exports.Add(&jwt.Export{Name: name, Subject: jwt.Subject(name), Type: jwt.Service})
		case 1:
			c.SigningKeys.Add(w.keys[4+i%2])
		case 2:
			c.RevokeAt(name, now)
		case 3:
			c.Limits.Conn = int64(i)
		default:
			if c.Mappings == nil {
				c.Mappings = jwt.Mapping{}
			}
			c.AddMapping(jwt.Subject(name), jwt.WeightedMapping{Subject: "to"})
		}
	}
}
