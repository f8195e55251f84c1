package doctor

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
)

// dialNamed dials every address that the connection was given, if there are several. The connection uses only one, so an unrouted server at
// another address would go unnoticed. A silent address is not a failure by itself.
func (g *gathering) dialNamed(ctx context.Context) {
	addresses := namedAddresses(g.nc.Opts.Servers)
	if len(addresses) < 2 {
		return
	}
	for _, address := range addresses[:min(len(addresses), mostAddresses)] {
		g.aside(ctx, func(ctx context.Context) func() {
			ctx, cancel := context.WithTimeout(ctx, g.o.Timeout/4)
			defer cancel()
			id := Identity{Address: address, Stated: true}
			if err := id.ask(ctx, g.way()); err != nil {
				id.Error = Explain(err)
			}
			return func() { g.snap.Named = append(g.snap.Named, id) }
		})
	}
}

// namedAddresses returns the host and port of each URL. It skips WebSocket URLs, which send INFO only after an upgrade.
func namedAddresses(urls []string) []string {
	var out []string
	for _, text := range urls {
		if !strings.Contains(text, "://") {
			text = "nats://" + text
		}
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || u.Hostname() == "" || u.Scheme == "ws" || u.Scheme == "wss" {
			continue
		}
		port := u.Port()
		if port == "" {
			port = "4222"
		}
		out = append(out, net.JoinHostPort(u.Hostname(), port))
	}
	return sortedSet(out)
}

// addNamed records the servers that were found at the operator's addresses but did not answer.
func (v *view) addNamed(s *Snapshot) {
	for _, id := range s.Named {
		if id.Found.ID != "" && !slices.ContainsFunc(v.members, func(m *member) bool { return m.ID == id.Found.ID }) {
			v.cluster(id.Found.Cluster).named[id.Found.ID] = id
		}
	}
}
