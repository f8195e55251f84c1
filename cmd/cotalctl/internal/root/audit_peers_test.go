//go:build integration

package root_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestAuditKnowsWhichPeersJoin checks that A074 is reported exactly if a real server refuses the login of a route or leaf node.
func TestAuditKnowsWhichPeersJoin(t *testing.T) {
	t.Parallel()
	const (
		login = "authorization {user: peer, password: right}"
		route = `cluster {name: c, listen: "127.0.0.1:-1", ` + login + `, routes: ["nats://%s127.0.0.1:%d"]}`
		leaf  = `leafnodes {remotes: [{url: "nats://%s127.0.0.1:%d"}]}`
	)
	for _, kind := range []struct{ name, hub, peer string }{
		{"route", `cluster {name: c, listen: "127.0.0.1:%d", ` + login + "}", route},
		{"leaf", `leafnodes {listen: "127.0.0.1:%d", ` + login + "}", leaf},
		{"leaf with a client's login", `leafnodes {listen: "127.0.0.1:%d"}` + "\n" + login, leaf},
	} {
		for user, want := range map[string]bool{"peer:right@": true, "peer:wrong@": false, "other:right@": false, "": false} {
			t.Run(kind.name+"/"+user, func(t *testing.T) {
				const listen = "listen: \"127.0.0.1:-1\"\n"
				port := natstest.FreePorts(t, 1)[0] // the audit pairs the files by this port
				hubConf := rig.KeptFile(t, "hub.conf", listen+fmt.Sprintf(kind.hub, port))
				peerConf := rig.KeptFile(t, "peer.conf", listen+fmt.Sprintf(kind.peer, user, port))
				hub := natstest.StartConfigured(t, hubConf)
				log := natstest.Warnings(hub)
				natstest.StartConfigured(t, peerConf)
				var joined bool
				natstest.Await(t, func() string {
					if joined = hub.NumRoutes()+hub.NumLeafNodes() > 0; joined || strings.Contains(log.String(), "authentication error") {
						return ""
					}
					return "a peer or a refusal in the log:\n" + log.String()
				})
				if joined != want {
					t.Errorf("joined is %v, want %v:\n%s", joined, want, log)
				}
				out, _ := rig.Command(t, 3, "audit", hubConf, peerConf)
				rig.WantMatch(t, out, `\[A074\]`, !joined)
			})
		}
	}
}
