package target

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// mqttStreams is how many streams a server creates in an account, without max_bytes, when its first MQTT client connects.
const mqttStreams = 5

// ofMQTT begins the names of those streams.
const ofMQTT = "$MQTT_"

// MQTTProfile returns the first profile of an account that connects by MQTT, or nil.
func MQTTProfile(c *contract.Contract, account string) *contract.Profile {
	topology, _ := c.Topology("")
	for _, p := range apply.Profiles(c) {
		if p.Bearer() && topology.Account(p.Name, p.Home) == account {
			return p
		}
	}
	return nil
}

// StreamsForMQTT returns the least limit of streams under which MQTT clients and the stores of an account both work.
func StreamsForMQTT(c *contract.Contract, account string) int64 {
	topology, _ := c.Topology("")
	streams := int64(mqttStreams)
	for _, res := range c.Resources {
		if res.Domain == "" && topology.Account(res.ID, res.Home) == account {
			streams++
		}
	}
	return streams
}

// WarnMQTT reports that a profile's MQTT clients cannot connect. That stops no other part of the plan.
func WarnMQTT(plan *apply.Plan, p *contract.Profile, why string, args ...any) {
	plan.Warn(apply.Unmet, apply.KindProfile, p.Name, "its MQTT clients cannot connect: "+fmt.Sprintf(why, args...))
}
