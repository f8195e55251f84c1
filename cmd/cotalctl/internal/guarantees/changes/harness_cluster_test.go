//go:build integration && unix

package changes

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// member is one of the servers that take the place of a site's single server.
type member struct {
	*natstest.Server
	folder string // has its configuration and its stores
}

type members []*member

// replaceServer stops the single server, and configures a member for each place. The first one keeps that server's address and folder.
// All have its accounts.
func (s *site) replaceServer(places []natstest.Place, links func(i int) string) (all members) {
	s.stop()
	home := s.file("../server")
	config := regexp.MustCompile(`(?m)^(listen|server_name|pid_file|ports_file_dir): .*\n`).ReplaceAllString(s.read(serverConfig), "")
	config = strings.Replace(config, "resolver {type: full,", `resolver {type: full, interval: "1s",`, 1)
	places[0].Port = s.port
	for i, at := range places {
		m := &member{folder: home}
		if i > 0 {
			m.folder = s.TempDir()
			rig.CopyTree(s, home, m.folder)
			m.wipe(s)
		}
		own := fmt.Sprintf("listen: %q\nserver_name: %s\n%s", at.Address(), at.Name, links(i))
		natstest.OK(s, os.WriteFile(m.folder+"/nats.conf", []byte(own+strings.ReplaceAll(config, home, m.folder)), 0o600))
		all = append(all, m)
	}
	s.first = all[0]
	return all
}

// planCluster is replaceServer for a cluster of three.
func (s *site) planCluster() members {
	places := natstest.Places(s, 3)
	return s.replaceServer(places, func(i int) string { return places[i].Links() })
}

// moveToCluster replaces the single server by a cluster with empty stores.
func (s *site) moveToCluster() members {
	all := s.planCluster()
	all[0].wipe(s)
	all.form(s)
	return all
}

func (m *member) wipe(s *site) { natstest.OK(s, os.RemoveAll(m.folder+"/jetstream")) }

func (all members) servers() []*natstest.Server {
	return slice.Map(all, func(m *member) *natstest.Server { return m.Server })
}

// start does not wait for the cluster.
func (all members) start(s *site) {
	for _, m := range all {
		options := natstest.Must(server.ProcessConfigFile(m.folder + "/nats.conf"))(s)
		options.NoLog = true
		m.Server = natstest.Run(s, options)
		if m == s.first {
			s.server = m.Server.Server
		}
	}
}

// form starts the members, and waits until they are ready.
func (all members) form(s *site) {
	all.start(s)
	all.awaitReady(s)
}

func (all members) awaitReady(s *site) {
	natstest.HastenElection(s, all.servers())
	natstest.AwaitReady(s, all.servers())
}

func (all members) stop() {
	for _, m := range all {
		m.Stop()
	}
}

// streams returns the names of the streams that any member has made since its start.
func (all members) streams(s *site) (names []string) {
	for _, m := range all {
		started := natstest.Must(m.Varz(nil))(s).Start
		for _, account := range natstest.Must(m.Jsz(&server.JSzOptions{Accounts: true, Streams: true}))(s).AccountDetails {
			made := slice.Filter(account.Streams, func(d server.StreamDetail) bool { return d.Created.After(started) })
			names = sorted.Set(names, slice.Map(made, func(d server.StreamDetail) string { return d.Name }))
		}
	}
	return names
}

// admit reports whether any member lets a client in.
func (all members) admit(h holder) bool {
	return slices.ContainsFunc(all, func(m *member) bool {
		nc, err := natstest.Dial(m.URL(), h.options...)
		if errors.Is(err, nats.ErrAuthorization) {
			return false
		}
		natstest.OK(h, err)
		nc.Close()
		return true
	})
}
