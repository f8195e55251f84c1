package profiles

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/source"
)

// connectionTypes reads how a user may connect, and spells it as a JWT does.
func connectionTypes(n source.Node) (types []string) {
	for _, item := range n.OneOrMore() {
		name := strings.ToUpper(item.OneOf("standard", "websocket", "mqtt", "mqtt_ws", "leafnode", "leafnode_ws"))
		if name != "" && !slices.Contains(types, name) {
			types = append(types, name)
		}
	}
	return types
}

// sourceNetworks reads the CIDR blocks from which a user may connect.
func sourceNetworks(n source.Node) (blocks []string) {
	for _, item := range n.OneOrMore() {
		text := item.Text()
		if block, err := netip.ParsePrefix(text); err == nil {
			blocks = append(blocks, block.String())
		} else if text != "" {
			hint := ""
			if address, err := netip.ParseAddr(text); err == nil {
				hint = fmt.Sprintf("for this one address write %s/%d", address, address.BitLen())
			}
			item.Reject(fmt.Sprintf("a source network must be a CIDR block such as 10.0.0.0/8, not %q", text), hint)
		}
	}
	return blocks
}
