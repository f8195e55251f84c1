package keydir

import (
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nkeys"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/internal/nats/layout"
)

// Whatever the clocks and the copies of the keys do, each JWT of the majority is later than all that the minority has got.
func TestMajorityKeepsTheLatestDate(t *testing.T) {
	operator, err := nkeys.CreateOperator()
	if err != nil {
		t.Fatal(err)
	}
	seeded.Check(t, func(t *rapid.T) {
		clock := rapid.Map(rapid.Int64Range(1000, 1004), func(s int64) time.Time { return time.Unix(s, 0) })
		sides := rapid.SampledFrom([]layout.Attendance{layout.MostServers, layout.FewServers})
		sign := func(at Date) string {
			token, err := SealAccount(Document{"sub": "account"}, operator, at)
			if err != nil {
				t.Fatal(err)
			}
			return token
		}
		common := sign(After(time.Unix(1000, 0), 0))
		held := map[layout.Attendance]string{layout.MostServers: common, layout.FewServers: common}
		copies := slices.Repeat([]string{common}, 3)
		own := func(t *rapid.T) *string { return &copies[rapid.IntRange(0, len(copies)-1).Draw(t, "copy")] }
		t.Repeat(map[string]func(*rapid.T){
			"offline": func(t *rapid.T) {
				token := own(t)
				*token = sign(NextDate(layout.AllServers, clock.Draw(t, "now"), *token, nil))
			},
			"change": func(t *rapid.T) {
				token := own(t)
				side := sides.Draw(t, "side")
				*token = sign(NextDate(side, clock.Draw(t, "now"), *token, []string{held[side]}))
				held[side] = *token
			},
			"push unchanged": func(t *rapid.T) {
				token := own(t)
				side := sides.Draw(t, "side")
				if !Misdated(side, *token, []string{held[side]}) {
					held[side] = *token
				}
			},
			"": func(t *rapid.T) {
				majority := standardClaims(held[layout.MostServers]).IssuedAt
				minority := standardClaims(held[layout.FewServers]).IssuedAt
				if held[layout.MostServers] != common && majority <= minority {
					t.Fatalf("the majority's date is %d, and the minority's %d", majority, minority)
				}
			},
		})
	})
}
