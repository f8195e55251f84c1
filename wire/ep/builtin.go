package ep

import (
	"encoding/json"
	"sync"

	"github.com/cotalctl/cotalctl/wire"
)

// object is the input and output schema of every built-in command. The implementation must reject unknown arguments itself.
const object = `{"type":"object"}`

var reservedNames = []string{Describe, CancelGoal, Resume, LeaseWork, CommitWork}

// Reserved returns the declaration of a reserved command, which is the same at every endpoint.
func Reserved(name string) *Command {
	c := *reservedCommand()
	c.Name, c.Capability = name, name
	if name == Describe {
		c.Effect, c.Input = Read, &Schema{Document: json.RawMessage("{}")}
	}
	return &c
}

var reservedCommand = sync.OnceValue(func() *Command {
	a := Artifacts{}
	digest := must(a.Close([]byte(object)))
	schema := must(compile(must(open(digest, a.Fetch))))
	return &Command{Declaration: Declaration{Class: wire.ClassEphemeral, Effect: Write},
		InputDigest: digest, OutputDigest: digest, Input: schema, Output: schema}
})

// Delivery is the name of the built-in endpoint through which every agent calls the space's services.
const Delivery = "delivery"

// The commands of [Delivery]. All have the mode self.
const (
	JoinCommand   = "join"
	LeaveCommand  = "leave"
	ListCommand   = "list"
	ReadCommand   = "read"
	SettleCommand = "settle"
)

// DeliveryDefinition defines the endpoint [Delivery].
func DeliveryDefinition() Definition {
	d := Definition{Endpoint: Delivery, URN: "ai.cotal.delivery"}
	for name, effect := range map[string]string{JoinCommand: Write, LeaveCommand: Write, ListCommand: Read, ReadCommand: Write, SettleCommand: Write} {
		d.Commands = append(d.Commands, CommandDefinition{Declaration{Name: name, Effect: effect, Modes: []Mode{Self}},
			json.RawMessage(object), json.RawMessage(object)})
	}
	return d
}

// DeliveryContract returns the contract of [Delivery]. It is built in, because callers need this endpoint to fetch any other contract.
func DeliveryContract() *Contract { return deliveryContract() }

var deliveryContract = sync.OnceValue(func() *Contract {
	c, _, err := DeliveryDefinition().Build()
	return must(c, err)
})

// must panics on an error. Use it only on this package's constants.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
