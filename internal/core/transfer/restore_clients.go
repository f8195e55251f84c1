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

// checkClients fails if the servers have too few free connections or too small a max_payload. It warns of missing listeners.
func (i *importer) checkClients(found *doctor.Snapshot, streams []snapshot.Stream) error {
	const ownConnections = 2 // that the restore opens in addition to the connections of its plan
	if !i.space.Servers.External() {
		return nil
	}
	var webSocket, mqtt, leaf bool // some server has such a listener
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
		webSocket = webSocket || varz.WebSocketPort == nil || *varz.WebSocketPort != 0 // nil: the port is not known, so do not warn
		mqtt = mqtt || varz.MQTTPort != 0
		leaf = leaf || varz.LeafPort != 0
	}
	for _, lack := range space.LackedListeners(i.space.Contract, i.space.Name, webSocket, mqtt, leaf) {
		i.space.Servers.Say("warning: " + lack + " to broker config, or its clients cannot connect")
	}
	return i.checkPayload(streams, payload)
}

// checkPayload refuses a stream that is sure to have a message above the servers' max_payload, and warns of streams that may have one.
func (i *importer) checkPayload(streams []snapshot.Stream, limit int) error {
	const overhead = 4 << 10 // the most bytes that storage adds to a message
	sourceLimit := i.Bundle.MaxPayload()
	var atRisk []string
	for _, s := range streams {
		switch {
		case !snapshot.NeedsPayload(s) || s.State.Messages == 0: // the stream's restore does not depend on max_payload
		case s.State.Bytes/s.State.Messages > uint64(limit)+overhead: // the average message is too large
			return exit.Refused(fmt.Errorf("stream %s has messages above the servers' max_payload of %d", s.Name, limit),
				"raise it to that of the servers that the space comes from")
		case sourceLimit > limit && s.State.Bytes > uint64(limit): // the source allowed larger messages, and the stream could hold one
			atRisk = append(atRisk, s.Name)
		}
	}
	if len(atRisk) > 0 {
		i.space.Servers.Say(fmt.Sprintf("warning: max_payload was %d and is %d here, so the run fails with the space shut if %s has a larger message",
			sourceLimit, limit, apply.Names(atRisk)))
	}
	return nil
}

// checkSystemKeys fails early where [beginOpening] would fail, and warns of the profiles whose users need new credentials. It creates no key,
// because an ssh-agent has only a limited number of spare keys.
func (i *importer) checkSystemKeys() error {
	s := i.space
	if i.progress.Keep { // the directory's version of the space wins, and has its keys already
		return nil
	}
	if s.Dir != nil && s.Dir.Guest() { // the directory is under an external operator
		return s.CheckNoSystemProfile()
	}
	edit, err := s.EditSystem()
	if err != nil {
		return err
	}
	for _, p := range sorted.Values(s.Contract.Profiles) {
		role := record.SystemRole(s.Name, p.Name)
		needsKey := record.HasSystemKey(s.Contract, s.Topology, p)
		if needsKey && keydir.ScopesByRole(edit.Versions[0], role)[role] == nil { // Versions[0] is the directory's system account
			edit.Actions = append(edit.Actions, space.SystemKeyAction(role, provision.Create))
			fmt.Fprintf(s.Env.Notes, "cotalctl: warning: no backup has the system account, so the users of profile %s need new credentials; "+
				"afterwards, mint them again\n", p.Name)
		}
	}
	return edit.Check()
}

// noteCallout reminds the user to start the callout service, whose keys may have been lost together with the original directory.
func (i *importer) noteCallout() {
	needsService := i.space.Info.Callout && !i.space.Info.Plane
	isNewSpace := i.progress.Before == nil
	if needsService && (isNewSpace || i.isCopy()) {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: logins to space %s need cotalctl callout serve; if its keys.json is lost, "+
			"first run cotalctl callout provision --rotate\n", i.space.Name)
	}
}
