package space

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// CheckTrustReachesServers refuses a change of keys or revocations that would miss the directory's recorded servers.
func (v *Servers) CheckTrustReachesServers() error {
	if v.External() {
		if v.Req.Offline {
			return exit.Usage(fmt.Errorf("--offline cannot be used while a broker runs on %s: %s", show.Path(v.Req.Dir), connect.Redacted(v.url)),
				"omit --offline, so that this broker gets the change")
		}
		return nil
	}
	return v.CheckNoRemoteServers("")
}

// CheckStreamsAreLocal refuses to use the directory's own stores if earlier commands used --server, because the streams are on those
// servers.
func (v *Servers) CheckStreamsAreLocal() error {
	if v.Broker == nil {
		return nil
	}
	return v.CheckNoRemoteServers(contacted)
}

// CheckNoRemoteServers fails if the directory has recorded servers and the request is not offline. by selects servers by how they were
// recorded, and "" selects all.
func (v *Servers) CheckNoRemoteServers(by string) error {
	known, err := v.Dir.Servers()
	if v.Req.Offline && !v.Req.PlanOnly && slices.ContainsFunc(known, func(k keydir.Server) bool { return k.By == contacted }) {
		v.Say("warning: if another copy of the directory or nsc has revoked users, only the servers may know; " +
			"a server that starts on a new broker config then admits them again")
	}
	if err != nil || v.Req.Offline {
		return err
	}
	var at []string
	for _, k := range known {
		if (by == "" || k.By == by) && !slices.Contains(at, k.Address) {
			at = append(at, k.Address)
		}
	}
	if len(at) == 0 {
		return nil
	}
	err = fmt.Errorf("no server runs on %s, and these servers would not get the change: %s", show.Path(v.Req.Dir), strings.Join(at, ", "))
	if v.Req.Streams {
		return exit.Refused(fmt.Errorf("no server runs on %s, and its streams are on %s", show.Path(v.Req.Dir), strings.Join(at, ", ")),
			"name them with --server URL[,URL…]")
	}
	if v.applying {
		return exit.Refused(err, "name them with --server URL[,URL…], or change only the directory with --offline")
	}
	if v.Req.PlanOnly {
		fmt.Fprintf(v.Env.Notes, "cotalctl: note: %s\n", err)
		return nil
	}
	if v.Req.Restart {
		return exit.Refused(err, "name them with --server URL[,URL…]; or change only the directory with --offline, and then restart every server "+
			"with the output of cotalctl broker config")
	}
	return exit.Refused(err, "name them with --server URL[,URL…]; or change only the directory with --offline, and update them later: "+
		"cotalctl provision space "+v.space+" --server URL")
}
