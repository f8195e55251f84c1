package calls

import (
	_ "embed"
	"sync"

	"gopkg.in/yaml.v3"
)

// Client is a library or program whose calls were measured.
type Client string

// The measured clients. A call of any other client gets the grants of Go.
const (
	Go       Client = "nats.go jetstream"
	GoLegacy Client = "nats.go nc.JetStream"
	CLI      Client = "nats cli"
	JS       Client = "nats.js"
)

// Measurement is one call of one client. The head of client-calls.yaml explains the fields and their placeholders.
type Measurement struct {
	Client                     Client
	Call                       string
	Publish, Subscribe, Needed []string
}

//go:embed client-calls.yaml
var data []byte

// Measured returns all measurements. Callers must not change them.
var Measured = sync.OnceValue(func() (all []Measurement) {
	if err := yaml.Unmarshal(data, &all); err != nil {
		panic("client-calls.yaml: " + err.Error()) // the file is embedded, and every test of this package reads it
	}
	return all
})

// measurement returns the first of the named calls that was measured with this client. Failing that, it accepts any client.
func measurement(client Client, names []string) Measurement {
	for _, anyClient := range []bool{false, true} {
		for _, name := range names {
			for _, m := range Measured() {
				if m.Call == name && (anyClient || m.Client == client) {
					return m
				}
			}
		}
	}
	return Measurement{}
}
