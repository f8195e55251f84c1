package doctor

import (
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

// judgeTLS (D016) checks when certificates expire, and notes server-to-server listeners without TLS.
func judgeTLS(j *judging) []Result {
	certs := map[string][]Certificate{}
	for _, m := range j.usable() {
		certs[m.ID] = j.certificates(m)
	}
	some := slices.ContainsFunc(j.usable(), func(m *member) bool { return len(certs[m.ID]) > 0 || len(m.varz.withoutTLS()) > 0 })
	if !some {
		return nil
	}
	return j.perServing("certificates with a week or a twelfth of their life left", func(m *member) (string, Status, string) {
		var f verdict
		clean := "no TLS"
		for i, c := range certs[m.ID] {
			began, known := j.began(m, c)
			state := expiry.Item{Kind: expiry.Certificate, From: began, Until: c.NotAfter}.State(j.snap.Taken)
			got := fmt.Sprintf("%s until %s", c.Listener, c.NotAfter.UTC().Format(time.RFC3339))
			if i == 0 {
				clean = got
			}
			switch {
			case state == expiry.Expired:
				f.fail(got+" (expired)", "renew the certificate of this server, then reload it")
			case state == expiry.Overdue:
				f.fail(got, "renew the certificate of this server, then reload it")
			case state == expiry.Due:
				f.note(got, "the certificate expires soon: renew it")
			case c.NotAfter.Sub(j.snap.Taken) < expiry.Month && !known:
				f.note(got, "unless it is meant to live so short, renew it: no server says when its life began")
			}
		}
		for _, l := range m.varz.withoutTLS() {
			f.note(fmt.Sprintf("the %s listener on %s has no TLS", l.Kind, l.Host), "enable TLS on it: it carries the messages and claims of every account")
		}
		return f.row(clean)
	})
}

// began returns when the life of a certificate began, if some server has presented it. VARZ has only the expiry, so for any other it returns
// the latest time that is possible: when the server loaded it.
func (j *judging) began(m *member, c Certificate) (at time.Time, known bool) {
	for _, id := range slices.Concat(j.snap.Identities, j.snap.Named) {
		if id.NotAfter.Equal(c.NotAfter) && !id.NotBefore.IsZero() {
			return id.NotBefore, true
		}
	}
	return m.varz.Loaded, false // zero in a snapshot without that time
}

// certificates returns the certificates that m reported in VARZ or presented when dialed, the earliest expiry first.
func (j *judging) certificates(m *member) []Certificate {
	out := slices.Clone(m.varz.TLS)
	for _, id := range j.snap.Identities {
		if id.Of == m.ID && !id.NotAfter.IsZero() && !slices.ContainsFunc(out, func(c Certificate) bool { return c.NotAfter.Equal(id.NotAfter) }) {
			out = append(out, Certificate{"client at " + id.Address, id.NotAfter})
		}
	}
	slices.SortStableFunc(out, func(a, b Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	return out
}

// withoutTLS returns the server-to-server listeners that have no TLS and are reachable from other machines.
func (v *Varz) withoutTLS() []Listener {
	return slices.DeleteFunc(slices.Clone(v.Between), func(l Listener) bool {
		ip := net.ParseIP(l.Host)
		return l.TLS || l.Host == "localhost" || ip != nil && ip.IsLoopback()
	})
}
