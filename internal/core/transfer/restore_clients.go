package transfer

import (
	"fmt"
	"math"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// checkClients compares the servers with what the run itself and the space's clients need of a connection.
func (i *importer) checkClients(found *doctor.Snapshot, streams []snapshot.Stream) error {
	const ownConnections = 2 // beyond those of the plan
	if !i.space.Servers.External() {
		return nil
	}
	var webSocket, mqtt, leaf bool
	payload := math.MaxInt
	for _, answer := range found.Varz.Answers {
		varz := answer.Data
		if varz == nil {
			return nil // the doctor reports that server
		}
		if varz.MaxConnections > 0 && varz.MaxConnections-varz.Connections < ownConnections {
			return exit.Refused(fmt.Errorf("server %s has %d of at most %d connections, and the run needs %d more", answer.Server.Name,
				varz.Connections, varz.MaxConnections, ownConnections), "raise max_connections")
		}
		payload = min(payload, varz.MaxPayload)
		webSocket = webSocket || varz.WebSocketPort == nil || *varz.WebSocketPort != 0
		mqtt = mqtt || varz.MQTTPort != 0
		leaf = leaf || varz.LeafPort != 0
	}
	for _, lack := range space.LackedListeners(i.space.Contract, i.space.Name, webSocket, mqtt, leaf) {
		i.space.Servers.Say("warning: " + lack + " to broker config, or its clients cannot connect")
	}
	return i.checkPayload(streams, payload)
}

// checkPayload refuses a stream that is sure to have a message above the servers' max_payload, and warns of those that may have one.
func (i *importer) checkPayload(streams []snapshot.Stream, limit int) error {
	const overhead = 4 << 10 // of a stored message, at most
	source := i.Bundle.MaxPayload()
	var unknown []string
	for _, s := range streams {
		switch {
		case !snapshot.NeedsPayload(s) || s.State.Messages == 0:
		case s.State.Bytes/s.State.Messages > uint64(limit)+overhead:
			return exit.Refused(fmt.Errorf("stream %s has messages above the servers' max_payload of %d", s.Name, limit),
				"raise it to that of the servers that the space comes from")
		case source > limit && s.State.Bytes > uint64(limit):
			unknown = append(unknown, s.Name)
		}
	}
	if len(unknown) > 0 {
		i.space.Servers.Say(fmt.Sprintf("warning: max_payload was %d and is %d here, so the run fails with the space shut if %s has a larger message",
			source, limit, apply.Names(unknown)))
	}
	return nil
}

// checkSystemKeys finds what would stop [beginOpening], and names the users who lose their logins. It draws no key, because those of
// an ssh-agent are counted.
func (i *importer) checkSystemKeys() error {
	if i.progress.Keep {
		return nil
	}
	if i.space.Dir != nil && i.space.Dir.Guest() {
		return i.space.CheckNoSystemProfile()
	}
	e, err := i.space.EditSystem()
	if err != nil {
		return err
	}
	for _, p := range sorted.Values(i.space.Contract.Profiles) {
		role := record.SystemRole(i.space.Name, p.Name)
		if record.HasSystemKey(i.space.Contract, i.space.Topology, p) && keydir.ScopesByRole(e.Versions[0], role)[role] == nil {
			e.Actions = append(e.Actions, space.SystemKeyAction(role, provision.Create))
			fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: no backup has the system account, so the users of profile %s need new credentials; "+
				"afterwards, mint them again\n", p.Name)
		}
	}
	return e.Check()
}

// noteCallout names the service that a directory's machine may have taken with it.
func (i *importer) noteCallout() {
	if i.space.Info.Callout && !i.space.Info.Plane && (i.progress.Before == nil || i.isCopy()) {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: logins to space %s need cotalctl callout serve; if its keys.json is lost, "+
			"first run cotalctl callout provision --rotate\n", i.space.Name)
	}
}
