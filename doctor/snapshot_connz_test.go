package doctor_test

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/doctor"
)

// connzPage is a page of n2 with the CIDs from first to last.
type connzPage struct{ offset, first, last int }

// setPages replaces the connections of the space's account. The other servers have none.
func setPages(s *doctor.Snapshot, total int, pages []connzPage) {
	account := &s.Accounts[0]
	account.Connz = nil
	for _, page := range pages {
		r := &doctor.Round[doctor.Connz]{Subject: "CONNZ"}
		r.Request = fmt.Sprintf(`{"acc":%q,"auth":true,"limit":64,"offset":%d}`, account.Key, page.offset)
		for _, a := range s.Varz.Answers {
			r.Answers = append(r.Answers, doctor.Answer[doctor.Connz]{Server: a.Server, Data: &doctor.Connz{}})
		}
		data := r.Answers[1].Data
		data.Total = total
		for id := page.first; id <= page.last; id++ {
			c := user()
			c.ID = uint64(id)
			data.Connections = append(data.Connections, c)
		}
		account.Connz = append(account.Connz, r)
	}
}

func TestVerdictOnPages(t *testing.T) {
	complete := []string{}
	incomplete := []string{"skip D024 n2", "skip D027 n2"}
	for name, c := range map[string]struct {
		total int
		pages []connzPage
		want  []string
	}{
		"1.1.0, one full page":  {64, []connzPage{{0, 1, 64}}, complete},
		"1.1.0, two full pages": {128, []connzPage{{0, 1, 64}, {64, 65, 128}}, complete},
		"1.1.0, three pages":    {130, []connzPage{{0, 1, 64}, {64, 65, 128}, {128, 129, 130}}, complete},
		"1.1.0, a page too few": {130, []connzPage{{0, 1, 64}, {64, 65, 128}}, incomplete},
		"pages that overlap":    {130, []connzPage{{0, 1, 64}, {56, 57, 120}, {112, 113, 130}}, complete},
		"a full last page":      {120, []connzPage{{0, 1, 64}, {56, 57, 120}}, incomplete},
		"a gap":                 {130, []connzPage{{0, 1, 64}, {56, 87, 130}}, incomplete},
		"a gap that was filled": {130, []connzPage{{0, 1, 64}, {56, 87, 130}, {0, 31, 94}}, complete},
		"an empty page at last": {100, []connzPage{{0, 1, 64}, {56, 1, 0}}, incomplete},
	} {
		s := recorded(t)
		addAccounts(s)
		setPages(s, c.total, c.pages)
		got := brief(doctor.Judge(s, floors, knownAccounts(s.Varz.Answers[0].Data.SystemAccount)))
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
