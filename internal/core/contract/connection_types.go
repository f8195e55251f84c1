package contract

import "slices"

// Connection types, as a JWT spells them.
const (
	ViaStandard  = "STANDARD"
	ViaWebSocket = "WEBSOCKET"
	ViaMQTT      = "MQTT"
	ViaMQTTWS    = "MQTT_WS"
	ViaLeaf      = "LEAFNODE"
	ViaLeafWS    = "LEAFNODE_WS"
)

var defaultConnectionTypes = []string{ViaStandard, ViaWebSocket}

// ConnectionTypes returns the types that the profile's credentials allow. The list is never empty, because a server reads an empty one
// as every type. The caller must not change it.
func (p *Profile) ConnectionTypes() []string {
	if len(p.ConnTypes) == 0 {
		return defaultConnectionTypes
	}
	return p.ConnTypes
}

// ConnectsVia reports whether the profile allows one of the connection types.
func (p *Profile) ConnectsVia(types ...string) bool {
	return slices.ContainsFunc(p.ConnectionTypes(), func(t string) bool { return slices.Contains(types, t) })
}

// Bearer reports whether the profile's JWTs log in without their key. MQTT needs that: its clients cannot sign the server's nonce.
func (p *Profile) Bearer() bool { return p.ConnectsVia(ViaMQTT, ViaMQTTWS) }

// Leaf reports whether the profile may connect as a leaf node.
func (p *Profile) Leaf() bool { return p.ConnectsVia(ViaLeaf, ViaLeafWS) }
