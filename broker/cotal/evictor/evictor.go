// Package evictor serves and calls those commands of the Cotal endpoint "delivery" that need the system account: evict-principal,
// principal-liveness, plane-liveness and live-channels. The authority plane and the services hold no system credential (§13.13),
// so they ask through a [Client].
package evictor

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Verdict says whether a connection exists. Callers may act only on Gone.
type Verdict string

// The verdicts. Gone is returned only after every server has answered.
const (
	Live    Verdict = "live"
	Gone    Verdict = "gone"
	Unknown Verdict = "unknown"
)

// Connection identifies the connection of one of the plane's two scanners, as the plane's claim entry records it.
type Connection struct {
	ServerID string `json:"serverId"`
	CID      uint64 `json:"cid"`
	UserNkey string `json:"userNkey"`
}

// The schemas of the commands, in canonical form. Callers check their digests, so a command with a changed schema counts as a different command.
const (
	object        = `{"additionalProperties":false,"properties":{`
	text          = `{"type":"string"}`
	verdictSchema = `{"enum":["live","gone","unknown"]}`

	holderSchema = object + `"only":{"items":` + text + `,"type":"array"},"principal":` + text + `},"required":["principal"],"type":"object"}`
	tupleSchema  = object + `"cid":{"minimum":1,"type":"integer"},"serverId":` + text + `,"userNkey":` + text +
		`},"required":["cid","serverId","userNkey"],"type":"object"}`
	claimSchema = object + `"ledger":` + tupleSchema + `,"records":` + tupleSchema + `},"required":["ledger","records"],"type":"object"}`

	evictedSchema = object + `"evicted":{"minimum":0,"type":"integer"},"query":` + holderSchema +
		`},"required":["evicted","query"],"type":"object"}`
	holderStateSchema = object + `"complete":{"type":"boolean"},"query":` + holderSchema + `,"reason":` + text + `,"verdict":` + verdictSchema +
		`},"required":["complete","query","reason","verdict"],"type":"object"}`
	claimStateSchema = object + `"complete":{"type":"boolean"},"ledger":` + verdictSchema + `,"query":` + claimSchema + `,"reason":` + text +
		`,"records":` + verdictSchema + `},"required":["complete","ledger","query","reason","records"],"type":"object"}`
)

const evictCommand, holderCommand, claimCommand = "evict-principal", "principal-liveness", "plane-liveness"

// commands returns the declarations by name. They are not in the registry: client and service have them built in.
var commands = sync.OnceValue(func() map[string]*ep.Command {
	d := ep.Definition{Endpoint: ep.Delivery, URN: "io.github.cotalctl.evictor"}
	for name, schemas := range map[string][2]string{evictCommand: {holderSchema, evictedSchema}, holderCommand: {holderSchema, holderStateSchema},
		claimCommand: {claimSchema, claimStateSchema}, LiveChannels: {channelsQuerySchema, channelsSchema}} {
		d.Commands = append(d.Commands, ep.CommandDefinition{Declaration: ep.Declaration{Name: name}, Input: []byte(schemas[0]), Output: []byte(schemas[1])})
	}
	c, _, err := d.Build()
	if err != nil {
		panic(err) // the schemas are constants
	}
	return c.Commands
})

type target struct {
	Principal string   `json:"principal"`
	Only      []string `json:"only,omitzero"`
}

func (h target) validate() error {
	if p, err := wire.ParsePrincipal(h.Principal); err != nil || !wire.ValidOpenOwner(p.Owner) {
		return fmt.Errorf("principal %.140q must be owner.actor, with the owner local or u_…", h.Principal)
	}
	for _, tag := range h.Only {
		if name, value, _ := strings.Cut(tag, ":"); name == "" || value == "" {
			return fmt.Errorf("a tag in the field only must be name:value, not %.140q", tag)
		}
	}
	return nil
}

type claim struct {
	Ledger  Connection `json:"ledger"`
	Records Connection `json:"records"`
}

func (c claim) validate() error {
	for _, conn := range []Connection{c.Ledger, c.Records} {
		if conn.CID == 0 || !nkeys.IsValidPublicServerKey(conn.ServerID) || !nkeys.IsValidPublicUserKey(conn.UserNkey) {
			return errors.New("each connection needs a server's public key, a cid above 0 and a user's public key")
		}
	}
	return nil
}

type evicted struct {
	Query   target `json:"query"`
	Evicted uint32 `json:"evicted"`
}

// scan says whether every server answered, and why a verdict is unknown.
type scan struct {
	Complete bool   `json:"complete"`
	Reason   string `json:"reason"`
}

type holderState struct {
	Query   target  `json:"query"`
	Verdict Verdict `json:"verdict"`
	scan
}

type claimState struct {
	Query   claim   `json:"query"`
	Ledger  Verdict `json:"ledger"`
	Records Verdict `json:"records"`
	scan
}

// causes maps the detail kinds in an error reply to the errors of package evict.
var causes = map[string]error{
	"io.github.cotalctl.evict.incomplete": evict.ErrIncomplete,
	"io.github.cotalctl.evict.topology":   evict.ErrTopology,
	"io.github.cotalctl.evict.untagged":   evict.ErrUntagged,
	"io.github.cotalctl.evict.returns":    evict.ErrReturns,
}
