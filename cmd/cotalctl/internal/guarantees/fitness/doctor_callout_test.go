//go:build integration && unix

package fitness

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// TestDoctorSeesAStoppedCallout freezes one of two instances. Both stay connected, and neither gets a login.
func TestDoctorSeesAStoppedCallout(t *testing.T) {
	s := rig.NewPlaneShell(t)
	for name, text := range map[string]string{
		"shop.yaml": "policy: shop\nprofiles: {web: {publish: news}}\n",
		"logins.yaml": "logins: shop\ncontract: shop.yaml\nrules: [{id: WEB, issuer: site, profile: web}]\n" +
			"issuers: {site: {bearers: [{name: ann, sha256: " + strings.Repeat("ab", 32) + "}]}}\n",
	} {
		s.OK(os.WriteFile(filepath.Join(s.Work, name), []byte(text), 0o600))
	}
	s.Run("cotalctl apply shop.yaml --yes --offline")
	s.Service("cotalctl broker run")
	s.Run("cotalctl callout provision logins.yaml --yes")
	const serve = "cotalctl callout serve logins.yaml"
	s.Ends(s.Start("cotalctl doctor"), 3, "start it: cotalctl callout serve LOGINS_FILE\n")
	s.Service(serve)
	stopped := s.Service(serve)

	nc := rig.ConnectWith(t, s.Broker, filepath.Join(s.Work, ".cotal", "creds", "cotalctl-doctor.creds"))
	audience := census.Audience{Conn: nc, Servers: map[string]string{nc.ConnectedServerId(): nc.ConnectedServerName()}, Wait: rig.Patience}
	frozen := func(c census.Connection) bool { return c.Idle > calloutsetup.AuthTimeout*time.Second }
	beacons := func() []census.Connection {
		all := natstest.Must(audience.Connections(rig.Bounded(t), census.AllConnections, map[string]any{}))(t)
		return slice.Filter(all, func(c census.Connection) bool { return strings.HasPrefix(c.Client, "cotalctl callout serves") })
	}
	natstest.Until(t, "both instances have shown that they live", func() bool {
		return len(slice.Filter(beacons(), func(c census.Connection) bool { return c.Sent > 0 })) == 2
	})
	s.Ends(s.Start("cotalctl doctor -v"), 0, "2 instances")

	s.OK(stopped.Process.Signal(syscall.SIGSTOP))
	natstest.Until(t, "only the later instance is frozen", func() bool {
		return slices.Equal(slice.Map(beacons(), frozen), []bool{false, true})
	})
	s.Ends(s.Start("cotalctl doctor"), 3, "the callout at 127.0.0.1 has stopped answering")

	s.OK(stopped.Process.Kill())
	s.Service(serve)
	natstest.Until(t, "no instance is frozen", func() bool { return !slices.ContainsFunc(beacons(), frozen) })
	s.Ends(s.Start("cotalctl doctor -v"), 0, "2 instances")
}
