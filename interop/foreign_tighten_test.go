//go:build clients

package interop

import "testing"

// TestTightenForeignPrograms takes programs that others wrote through the README's commands, on a server that has their stores already.
func TestTightenForeignPrograms(t *testing.T) {
	built := buildForeign(t)
	for _, c := range foreignCases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			newConfSite(t, built, c).tighten(t)
		})
	}
}

func (s *foreignSite) tighten(t *testing.T) {
	apply := "cotalctl apply --conf nats.conf --yes --server " + s.url
	s.must(t, s.as("admin")+"./prepare")
	s.session(t, s.logins, nil)
	s.must(t, "cotalctl init policy.yaml --from nats.conf")
	for _, step := range []string{"--coarse --yes", "--yes"} {
		for i := range s.logins {
			s.learnEach(t, s.logins[i:i+1], func(user string) string { return step + " --profile " + user })
		}
		s.must(t, apply+" policy.yaml")

		before := len(s.server.text())
		s.session(t, s.logins, nil)
		s.loseStores(t)
		s.session(t, s.logins, nil)
		s.noRefusals(t, before)
		for _, l := range s.logins {
			s.refuses(t, s.as(l.user)+s.publishForeign(), violation.String())
		}
	}

	for _, l := range s.logins {
		s.must(t, apply+" --as-found "+l.user)
		s.must(t, s.as(l.user)+"nats pub payroll.run ''")
	}
}

// loseStores deletes all streams, and creates again those that an administrator has made.
func (s *foreignSite) loseStores(t *testing.T) {
	if s.jetstream && !s.mqtt { // the server's own streams for MQTT must stay
		s.must(t, s.as("admin")+`bash -ec 'for name in $(nats stream ls --all --names); do nats stream rm --force "$name"; done; ./prepare'`)
	}
}

func (s *foreignSite) publishForeign() string {
	if s.mqtt {
		return "bash -c 'mosquitto_pub $MQTT -t payroll/run -m x'"
	}
	return "nats pub payroll.run ''"
}
