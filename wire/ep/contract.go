package ep

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/wire"
)

// The reserved commands, which an endpoint never declares. Every endpoint has describe. One with an action also has cancel and resume,
// and one with a pool has lease and commit.
const (
	Describe   = "describe"
	CancelGoal = "cancel"
	Resume     = "resume"
	LeaseWork  = "lease"
	CommitWork = "commit"
)

// The effects of a command: whether it is safe to run twice.
const (
	Read  = "read"
	Write = "write"
)

// The governed traits (§13.7).
const (
	Guarded = "ai.cotal.guarded"
	Priced  = "ai.cotal.priced"
)

// Cluster is a stored document that declares a group of an endpoint's commands and events (§13.7). It is not a NATS cluster.
type Cluster struct {
	URN        string            `json:"urn"`
	Revision   uint64            `json:"revision"`
	Attributes []json.RawMessage `json:"attributes"`
	Commands   []*Command        `json:"commands"`
	Events     []*EventType      `json:"events"`
}

// Declaration holds the properties of a command other than its schemas.
type Declaration struct {
	Name   string `json:"name"`
	Class  string `json:"class,omitzero"`  // wire.ClassEphemeral or wire.ClassJournal
	Effect string `json:"effect,omitzero"` // Read or Write
	Modes  []Mode `json:"authz,omitempty"` // the modes that a targeted command admits
	Action bool   `json:"action,omitzero"` // a journal command with a goal
	Pool   string `json:"pool,omitzero"`   // the pool from which workers lease a journal command
	Guard  string `json:"guard,omitzero"`  // the endpoint that must allow each effect
	Priced bool   `json:"priced,omitzero"` // the command needs a proof of payment, and leaves a receipt

	Reauthorize  bool `json:"reauthorize,omitzero"`  // the action fails at a checkpoint if its caller has lost the grant
	SignedResume bool `json:"signedResume,omitzero"` // only a [SignedResume] resumes the action's checkpoints

	// ModesAlias is Modes under the key that the reference implementation needs. Set either; setting this one changes the cluster's digest.
	ModesAlias []Mode `json:"modes,omitempty"`

	Ceiling             Size   `json:"admissionCeiling,omitzero"` // the largest submission
	ReadinessDeadlineMs uint64 `json:"readinessDeadlineMs,omitzero"`
}

// Command is a command of a [Cluster].
type Command struct {
	Declaration
	Targeted     bool   `json:"targeted"`
	Capability   string `json:"capability"`
	InputDigest  string `json:"inputDigest"`
	OutputDigest string `json:"outputDigest"`

	// Set by [Resolve]:
	Input   *Schema `json:"-"`
	Output  *Schema `json:"-"`
	Cluster string  `json:"-"` // the closure digest of its cluster
}

// Admits reports whether the command can be asked for in that mode.
func (c *Command) Admits(m Mode) bool {
	return m == Untargeted && !c.Targeted || slices.Contains(c.Modes, m)
}

// Op returns the [Op] by which a request names this command and its schemas.
func (c *Command) Op(endpoint string) Op { return Op{endpoint, c.Name, c.InputDigest, c.OutputDigest} }

// EventType is an event of a [Cluster].
type EventType struct {
	Name          string `json:"name"`
	PayloadDigest string `json:"payloadDigest"`

	Payload *Schema `json:"-"`
}

// Contract holds all commands and events of an endpoint, verified and compiled. It is not changed after [Resolve].
type Contract struct {
	Digests  []string // the digests of the contract's clusters
	Clusters []*Cluster
	Commands map[string]*Command   // includes the reserved commands that the endpoint has
	Events   map[string]*EventType // keyed by the topic below "ev": <cluster>.<event>, with the cluster's URN as one token
}

// Resolve fetches the clusters and their schemas, and checks every digest. An invalid document is [ContractInvalid]. An error of fetch is
// returned unchanged.
func Resolve(clusterDigests []string, fetch Fetch) (*Contract, error) {
	if len(clusterDigests) > maxClusters {
		return nil, Refuse(ContractInvalid, "an endpoint has %d clusters; the limit is %d", len(clusterDigests), maxClusters)
	}
	c := &Contract{Digests: clusterDigests, Commands: map[string]*Command{}, Events: map[string]*EventType{}}
	r := resolver{fetch, map[string]*Schema{}}
	for _, digest := range clusterDigests {
		err := r.addCluster(c, digest)
		if failure, ok := errors.AsType[fetchError](err); ok {
			return nil, failure.error
		} else if err != nil {
			return nil, Refuse(ContractInvalid, "%v", err)
		}
	}
	c.reserve(Describe)
	for _, command := range slices.Collect(maps.Values(c.Commands)) {
		if command.Action {
			c.reserve(CancelGoal, Resume)
		}
		if command.Pool != "" {
			c.reserve(LeaseWork, CommitWork)
		}
	}
	return c, nil
}

func (c *Contract) reserve(names ...string) {
	for _, name := range names {
		c.Commands[name] = Reserved(name)
	}
}

// Names returns the names of all commands, sorted.
func (c *Contract) Names() []string { return slices.Sorted(maps.Keys(c.Commands)) }

// Pools returns the pools that commands are routed to, sorted.
func (c *Contract) Pools() (pools []string) {
	for _, command := range c.Commands {
		if command.Pool != "" {
			pools = append(pools, command.Pool)
		}
	}
	slices.Sort(pools)
	return slices.Compact(pools)
}

// Journaled reports whether a command has the class journal.
func (c *Contract) Journaled() bool {
	return slices.ContainsFunc(c.Names(), func(name string) bool { return c.Commands[name].Class == wire.ClassJournal })
}

type resolver struct {
	fetch   Fetch
	schemas map[string]*Schema
}

func (r resolver) schema(closure string) (s *Schema, err error) {
	if s = r.schemas[closure]; s != nil {
		return s, nil
	}
	b, err := open(closure, r.fetch)
	if err == nil {
		s, err = compile(b)
	}
	r.schemas[closure] = s
	return s, err
}

func (r resolver) addCluster(c *Contract, digest string) error {
	b, err := open(digest, r.fetch)
	if err != nil {
		return err
	}
	var cluster Cluster
	if err := Unmarshal(b.documents[b.root], &cluster); err != nil {
		return err
	}
	if !reverseDNS(cluster.URN) || slices.Contains(cluster.Commands, nil) || slices.Contains(cluster.Events, nil) {
		return fmt.Errorf("cluster %.80q: the urn must be a reverse-DNS name, and no command or event may be null", cluster.URN)
	}
	c.Clusters = append(c.Clusters, &cluster)
	for _, command := range cluster.Commands {
		if c.Commands[command.Name] != nil {
			return fmt.Errorf("command %s is declared twice", command.Name)
		}
		c.Commands[command.Name], command.Cluster = command, digest
		if err := r.resolveCommand(command); err != nil {
			return fmt.Errorf("command %.40q: %w", command.Name, err)
		}
	}
	for _, event := range cluster.Events {
		topic := Token(cluster.URN) + "." + event.Name
		if !ValidID(event.Name) || c.Events[topic] != nil {
			return fmt.Errorf("event %.80q: the name must be unique, and 1 to 64 characters from A-Z a-z 0-9 _ -", event.Name)
		}
		c.Events[topic] = event
		if event.Payload, err = r.schema(event.PayloadDigest); err != nil {
			return fmt.Errorf("event %s: %w", event.Name, err)
		}
	}
	return nil
}

func (r resolver) resolveCommand(c *Command) (err error) {
	if err := c.check(); err != nil {
		return err
	}
	if c.Input, err = r.schema(c.InputDigest); err != nil {
		return fmt.Errorf("input: %w", err)
	}
	if c.Output, err = r.schema(c.OutputDigest); err != nil {
		return fmt.Errorf("output: %w", err)
	}
	return nil
}

func (c *Command) check() error {
	if len(c.Modes) == 0 {
		c.Modes = c.ModesAlias
	}
	journal := c.Class == wire.ClassJournal
	switch {
	case len(c.ModesAlias) > 0 && !slices.Equal(c.Modes, c.ModesAlias):
		return errors.New("authz and modes are two names of one list, and must not differ")
	case !wire.ValidCommand(c.Name):
		return errors.New("the name must be 1 to 32 characters from a-z 0-9 -")
	case slices.Contains(reservedNames, c.Name):
		return fmt.Errorf("the names %s are reserved", strings.Join(reservedNames, ", "))
	case !journal && c.Class != wire.ClassEphemeral:
		return fmt.Errorf("class must be ephemeral or journal, not %.32q", c.Class)
	case c.Effect != Read && c.Effect != Write && c.Effect != "": // discovery protocol 1 declares no effect
		return fmt.Errorf("effect must be read or write, not %.32q", c.Effect)
	case c.Targeted != (len(c.Modes) > 0) || slices.ContainsFunc(c.Modes, func(m Mode) bool { _, ok := m.pinned(); return !ok }):
		return errors.New("authz must list some of self, owner, any, child, ledger and handle for a targeted command, and nothing for any other")
	case !journal && (c.Action || c.Pool != "" || c.Priced):
		return errors.New("an action, a command with a pool and a priced command must have the class journal")
	case journal && min(c.Ceiling.Bytes, c.Ceiling.Depth, c.Ceiling.Items) < 1:
		return errors.New("a journal command needs an admissionCeiling with maxBytes, maxDepth and maxItems")
	case c.Pool != "" && (c.Action || !wire.ValidCommand(c.Pool)):
		return errors.New("a pool's name must be 1 to 32 characters from a-z 0-9 -, and an action cannot have a pool")
	case (c.ReadinessDeadlineMs != 0 || c.Reauthorize) && !c.Action:
		return errors.New("only an action can have a readiness deadline or be reauthorized")
	case c.SignedResume && !c.Action:
		return errors.New("only an action can require a signed resume")
	case c.Guard != "" && !wire.ValidEndpoint(c.Guard):
		return fmt.Errorf("guard must be the name of an endpoint, not %.80q", c.Guard)
	}
	return nil
}

func reverseDNS(name string) bool { return strings.Contains(name, ".") && wire.ValidEndpoint(name) }
