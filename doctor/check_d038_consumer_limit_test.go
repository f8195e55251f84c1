package doctor_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
)

// Which consumer limit applies, and when it gives a note or a failure. -1 means unlimited.
func TestRoom(t *testing.T) {
	for _, tt := range []struct {
		name                     string
		have, own, account, most int
		want                     string // CHAT's row; "" for none
	}{
		{"the default", 1000, -1, -1, 1000, "fail 1000 of 1000 consumers, the default of the servers"},
		{"80 % of it", 800, -1, -1, 1000, "pass 800 of 1000 consumers, the default of the servers"},
		{"less", 799, -1, -1, 1000, ""},
		{"an older server", 5000, -1, -1, 0, ""},
		{"the account names more", 1000, -1, 100000, 1000, ""},
		{"the account is full", 1000, 5000, 1000, 1000, "fail 1000 of 1000 consumers, the limit of its account"},
		{"the stream names fewer", 10, 10, 100000, 1000, "fail 10 of 10 consumers, the stream's own limit"},
	} {
		s, e := recordedSpace(t)
		snap := snapshot{s, &e}
		for _, a := range s.Varz.Answers {
			a.Data.JetStream.MostConsumers = tt.most
		}
		for _, a := range snap.account("space").Accountz.Answers {
			a.Data.Claims.Limits["consumers"] = int64(tt.account)
		}
		snap.copies("space", "CHAT_main", func(_ string, st *doctor.Stream) { st.Config["max_consumers"] = json.Number(fmt.Sprint(tt.own)) })
		in := snap.inspected("space", "CHAT_main")
		for i := len(in.Consumers); i < tt.have; i++ {
			in.Consumers = append(in.Consumers, doctor.Consumer{Name: fmt.Sprint("x", i), Config: resources.Config{}})
		}
		got := ""
		for _, c := range judgeSpace(s, e).Checks {
			if c.ID == "D038" && c.Object == "stream CHAT_main" {
				got = string(c.Status) + " " + c.Got
			}
		}
		if d := cmp.Diff(tt.want, got); d != "" {
			t.Errorf("%s: %s", tt.name, d)
		}
	}
}
