package ep

import (
	"encoding/json"
	"sync"
)

// Manager is the name of the endpoint that starts and stops programs (Appendix B).
const Manager = "manager"

// The commands of [Manager], beside [ListCommand].
const (
	StartCommand   = "start"   // an action without a target; takes [Spawn], and its result is a [Process]
	SpawnCommand   = "spawn"   // the same as a call, which answers by the caller's deadline
	StopCommand    = "stop"    // modes self, owner and any; returns [Process]
	DespawnCommand = "despawn" // modes owner and any; returns [Process]
	AttachCommand  = "attach"  // modes owner and any; returns a session grant
)

// ReadinessMs is how long a spawned agent has to appear in presence or exit (§13.6).
const ReadinessMs = 30_000

// Spawn is a request to start an agent that runs one of the manager's programs. The agent gets the same owner as the caller.
type Spawn struct {
	Program string `json:"program"`
	Actor   string `json:"actor,omitzero"` // defaults to the program's name
}

// More states of a [ServiceStatus], written by the manager.
const (
	Starting   = "starting"   // a process is started, and has not said that it is ready
	Restarting = "restarting" // the process has ended, and the manager starts another
)

// Further states of a [Process].
const (
	Uncertain = "uncertain" // the spawned process runs, but has not published its presence in time
	Retired   = "retired"
)

// Process is an agent or an instance that the manager runs.
type Process struct {
	Program  string `json:"program"`
	Target   Target `json:"target"`
	Endpoint string `json:"endpoint,omitzero"` // set if the process is an instance of an endpoint
	Epoch    uint64 `json:"epoch"`
	State    string `json:"state"`
	Restarts int    `json:"restarts"` // restarts in the window that ends with the latest one
}

// Processes is the answer to list.
type Processes struct {
	Programs  []string  `json:"programs"` // the programs that spawn can start
	Processes []Process `json:"processes"`
}

// ManagerDefinition defines the endpoint [Manager].
func ManagerDefinition() Definition {
	const spawn = `{"type":"object","required":["program"],"additionalProperties":false,` +
		`"properties":{"program":{"type":"string","maxLength":64},"actor":{"type":"string","maxLength":64}}}`
	const none = `{"type":["object","null"],"additionalProperties":false}`
	command := func(name, effect, input string, modes ...Mode) CommandDefinition {
		return CommandDefinition{Declaration{Name: name, Effect: effect, Modes: modes}, json.RawMessage(input), json.RawMessage(object)}
	}
	start := command(StartCommand, Write, spawn)
	start.Action, start.ReadinessDeadlineMs = true, ReadinessMs
	return Definition{Endpoint: Manager, URN: "ai.cotal.manager", Commands: []CommandDefinition{
		command(SpawnCommand, Write, spawn),
		command(ListCommand, Read, none),
		command(StopCommand, Write, none, Self, Owner, Any),
		command(DespawnCommand, Write, none, Owner, Any),
		command(AttachCommand, Write, none, Owner, Any),
		start,
	}}
}

// ManagerContract is the contract of [Manager].
func ManagerContract() *Contract { return managerContract() }

var managerContract = sync.OnceValue(func() *Contract {
	c, _, err := ManagerDefinition().Build()
	return must(c, err)
})
