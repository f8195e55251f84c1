package service

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// Reasons for which a connection does not fit its profile.
const (
	reasonConnectionType = "connection_type"
	reasonSourceNetwork  = "source_network"
	reasonOldServer      = "server_too_old"
)

var upgradeHint = "upgrade to nats-server " + serverfacts.AppliesCalloutLimits.Since()

// checkLimits enforces the profile's connection types and source networks itself, so that the service logs the reason. It also refuses the
// login if the profile has a limit that neither the service nor this server version can enforce.
func checkLimits(p *contract.Profile, request *jwt.AuthorizationRequest) error {
	client, version := &request.ClientInformation, request.Server.Version
	types := possibleTypes(client)
	refuse := func(reason, hint, format string, args ...any) error {
		return &identity.Refusal{Reason: reason, Detail: "profile " + p.Name + ": " + fmt.Sprintf(format, args...), Hint: hint}
	}
	switch {
	case !p.ConnectsVia(types...):
		return refuse(reasonConnectionType, "allow the connection type in the profile",
			"the connection type is %s, but must be %s", strings.Join(types, " or "), strings.Join(p.ConnectionTypes(), " or "))
	case len(p.SourceNetworks) > 0 && !inNetworks(client.Host, p.SourceNetworks):
		return refuse(reasonSourceNetwork, "allow the client's network in the profile",
			"the address %q is not in %s", client.Host, strings.Join(p.SourceNetworks, " or "))
	case serverfacts.AppliesCalloutLimits.HoldsOn(version):
		return nil
	case p.Subs > 0 || p.MaxPayload > 0:
		return refuse(reasonOldServer, upgradeHint+", or move the limits from the profile to the account",
			"nats-server %s may ignore its payload and subscription limits", version)
	case slices.ContainsFunc(types, func(t string) bool { return !p.ConnectsVia(t) }):
		return refuse(reasonOldServer, upgradeHint+", or allow both types in the profile",
			"nats-server %s may be unable to tell %s", version, strings.Join(types, " from "))
	}
	return nil
}

// possibleTypes are the connection types that a client may have: a request does not say whether MQTT or a leaf node uses WebSocket.
func possibleTypes(client *jwt.ClientInformation) []string {
	switch {
	case client.Kind == "Leafnode":
		return []string{jwt.ConnectionTypeLeafnode, jwt.ConnectionTypeLeafnodeWS}
	case client.Type == "mqtt":
		return []string{jwt.ConnectionTypeMqtt, jwt.ConnectionTypeMqttWS}
	case client.Type == "websocket":
		return []string{jwt.ConnectionTypeWebsocket}
	case client.Type != "nats":
		return []string{"an unknown type"}
	case client.Host == "":
		return []string{jwt.ConnectionTypeInProcess}
	}
	return []string{jwt.ConnectionTypeStandard}
}

func inNetworks(host string, networks []string) bool {
	address := net.ParseIP(host)
	return slices.ContainsFunc(networks, func(cidr string) bool {
		_, network, err := net.ParseCIDR(cidr)
		return err == nil && network.Contains(address)
	})
}
