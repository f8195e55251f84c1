//go:build integration

package fitness

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// The parts of an expirySite that can expire.
const (
	ofOperator   = "operator"
	ofAccount    = "account"
	ofSystem     = "system account"
	ofExporter   = "exporting account"
	ofActivation = "activation"
	ofServer     = "server certificate"
	ofAuthority  = "authority"
	ofClient     = "client certificate"
	ofDoctor     = "credential of the doctor"
)

const (
	// lastMinutes is overdue for each part, and leaves a busy machine time for the commands.
	lastMinutes = 10 * time.Minute
	// shortLifetime leaves a server time to start.
	shortLifetime = 3 * time.Second
	farAway       = 300 * 24 * time.Hour

	// ignoringRelease is the last one that admits the users of an expired operator.
	ignoringRelease = "2.15.3"
)

// expiryCase says how the commands name the expiry of a part.
type expiryCase struct {
	part    string
	check   string // of the doctor
	inFiles string // the name in the audit and in the list of users; "" if their files do not have the part
	ends    bool   // it ends the logins of the policy's users before their credentials do
	refusal string // what a client gets afterwards
}

var expiryCases = []expiryCase{
	{ofOperator, "D075", "operator acme", true, "Authorization Violation"},
	{ofAccount, "D075", "account APP", true, "Authorization Violation"},
	{ofSystem, "D075", "account SYS", false, "Authorization Violation"},
	{ofExporter, "D075", "account MARKET", false, "Authorization Violation"},
	{ofActivation, "D075", "activation of import prices", false, "no responders"},
	{ofServer, "D016", "certificate server in .*", false, "certificate has expired"},
	{ofAuthority, "D075", "certificate authority in .*", false, "certificate has expired"},
	{ofClient, "D075", "", false, "tls|closed|reset|broken pipe"},
	{ofDoctor, "D041", "", false, "Authorization Violation"},
}

// TestExpiryIsReportedInTime gives one part ten minutes. The clients still work, and each command must name the end.
func TestExpiryIsReportedInTime(t *testing.T) {
	t.Parallel()
	for _, c := range expiryCases {
		t.Run(c.part, func(t *testing.T) {
			t.Parallel()
			s := newExpirySite(t, serverfacts.Newest(), c.part, lastMinutes)
			natstest.OK(t, s.start())
			applied := s.apply()
			s.wantFailures(c.check)
			s.doctor(3, "NOT FIT", s.stamp(), "!D003")
			natstest.OK(t, s.work())

			if c.inFiles == "" {
				s.audit("!A121")
			} else {
				s.audit(`A121`, c.inFiles+" expires at "+s.stamp())
			}
			if c.inFiles != "" && c.part != ofSystem && c.part != ofExporter { // they have no users here
				s.users(0, nil, "The "+c.inFiles+" expires at "+s.stamp())
			}
			rig.WantMatch(t, applied, "valid at least until "+s.stamp()+", when "+c.inFiles+" expires", c.ends)
			if c.ends {
				s.users(3, []string{"--expires-within", "1h", "-o", "json"}, `"expires": "`+s.stamp(), `"expires_with": "`+c.inFiles)
			} else {
				s.users(0, []string{"--expires-within", "1h", "-o", "json"}, "!expires_with")
			}
		})
	}
}

// TestExpiryStopsClients shows on a real server that each failure of [TestExpiryIsReportedInTime] is a true one.
func TestExpiryStopsClients(t *testing.T) {
	t.Parallel()
	sites := map[expiryCase]*expirySite{} // all wait for the same seconds
	for _, c := range expiryCases {
		s := newExpirySite(t, serverfacts.Newest(), c.part, shortLifetime)
		err := s.start()
		if err != nil && time.Now().After(s.end) { // a busy machine
			rig.WantMatch(t, err.Error(), "expired|validation", true)
			continue
		}
		natstest.OK(t, err)
		sites[c] = s
	}
	ignoring := newExpirySite(t, ignoringRelease, ofOperator, shortLifetime)
	natstest.OK(t, ignoring.start())
	ignoring.awaitEnd() // it is the last to end
	natstest.OK(t, ignoring.work())
	for c, s := range sites {
		t.Logf("after the end of the %s", c.part)
		rig.WantMatch(t, rig.FailureOf(t, s.work()), c.refusal, true)
	}
}

func TestFarExpiriesAreFit(t *testing.T) {
	t.Parallel()
	s := newExpirySite(t, serverfacts.Newest(), ofOperator, farAway-time.Hour)
	natstest.OK(t, s.start())
	rig.WantMatch(t, s.apply(), `valid at least until \S+Z(\n|;|$)`, true)
	s.doctor(0, "FIT", "!D075", "!D016", "!D003")
	rig.WantText(t, 0, append(s.doctorArgs(), "-v"), "D075", "operator acme expires at "+s.stamp())
	s.audit("!A121")
	s.users(0, []string{"--expires-within", "1h"}, "!expires at")
	natstest.OK(t, s.work())
}

func TestDueExpiriesAreNotes(t *testing.T) {
	t.Parallel()
	s := newExpirySite(t, serverfacts.Newest(), ofOperator, 20*24*time.Hour)
	natstest.OK(t, s.start())
	s.apply()
	s.doctor(0, "note +D075", "operator acme expires at "+s.stamp())
}

func TestExpiryOfOperatorIsANoteOnServersThatIgnoreIt(t *testing.T) {
	t.Parallel()
	s := newExpirySite(t, ignoringRelease, ofOperator, lastMinutes)
	natstest.OK(t, s.start())
	rig.WantMatch(t, s.apply(), "when operator", false)
	s.doctor(0, "note +D075", "operator acme expires at "+s.stamp(), "note +D003", "an older account JWT replaces a newer one")
	live := slices.Concat([]string{"users", "--expires-within", "1h", "--creds", s.doctorCreds, s.path("stores")}, s.connection())
	rig.WantText(t, 0, live)
	s.users(3, []string{"--expires-within", "1h"}, "operator acme") // files do not tell the version
}

// Without a policy, an account's expiry may be how a tenant is ended. That of the system account is never meant so.
func TestExpiryOfAnAccountWithoutAPolicy(t *testing.T) {
	t.Parallel()
	for part, tt := range map[string]struct {
		code int
		row  string
	}{
		ofAccount: {0, "note +D075 expiry of account APP"},
		ofSystem:  {3, "FAIL +D075 expiry of account SYS"},
	} {
		s := newExpirySite(t, serverfacts.Newest(), part, lastMinutes)
		natstest.OK(t, s.start())
		natstest.OK(t, s.work()) // the server loads the accounts
		rig.WantText(t, tt.code, append([]string{"doctor", "--contract", "none", "--creds", s.doctorCreds}, s.connection()...), tt.row)
	}
}

func TestExpiryOfAnothersOperatorEndsTheUsersOfADirectory(t *testing.T) {
	t.Parallel()
	s := newExpirySite(t, serverfacts.Newest(), ofOperator, 2*24*time.Hour)
	natstest.OK(t, s.start())
	dir := []string{"--dir", s.path("guest")}
	provision := []string{"provision", "space", "shop", "--contract", s.policy, "--operator", "acme"}
	rig.WantText(t, 0, slices.Concat(provision, dir, s.store(), s.connection()))
	apply := []string{"apply", s.policy, "--yes", "--out", s.path("creds")}
	rig.WantText(t, 0, slices.Concat(apply, dir, s.connection()), "valid at least until "+s.stamp()+", when operator acme expires")
	rig.WantText(t, 3, append([]string{"users", "--expires-within", "3d"}, dir...), "alice", "The operator acme expires at "+s.stamp())
	rig.WantText(t, 0, append([]string{"users", "--expires-within", "1d"}, dir...), "!alice")
}

func (s *expirySite) apply() string {
	s.t.Helper()
	args := []string{"apply", s.policy, "--nsc", "APP", "--out", s.path("creds"), "--yes"}
	return rig.WantText(s.t, 0, slices.Concat(args, s.store(), s.connection()))
}

func (s *expirySite) doctorArgs() []string {
	return slices.Concat([]string{"doctor", "--contract", s.policy, "--nsc", "APP", "--creds", s.doctorCreds}, s.store(), s.connection())
}

func (s *expirySite) doctor(code int, patterns ...string) {
	s.t.Helper()
	rig.WantText(s.t, code, s.doctorArgs(), unwrapped(patterns)...)
}

// wantFailures checks that exactly these checks of the doctor fail.
func (s *expirySite) wantFailures(want ...string) {
	s.t.Helper()
	out, _ := rig.Command(s.t, 3, append(s.doctorArgs(), "-o", "json")...)
	var report struct{ Checks []struct{ ID, Status string } }
	natstest.OK(s.t, json.Unmarshal([]byte(out), &report))
	var got []string
	for _, r := range report.Checks {
		if strings.EqualFold(r.Status, "fail") {
			got = append(got, r.ID)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("failed checks (-want +got):\n%s", diff)
	}
}

func (s *expirySite) audit(patterns ...string) {
	s.t.Helper()
	rig.WantText(s.t, 0, []string{"audit", "-v", s.path("stores"), s.path("nats.conf")}, unwrapped(patterns)...)
}

func (s *expirySite) users(code int, flags []string, patterns ...string) {
	s.t.Helper()
	rig.WantText(s.t, code, append([]string{"users", s.path("stores"), s.path("nats.conf")}, flags...), unwrapped(patterns)...)
}

// unwrapped lets patterns match text that is broken into lines.
func unwrapped(patterns []string) []string {
	return slice.Map(patterns, strings.NewReplacer(" +", `\s+`, " ", `\s+`).Replace)
}
