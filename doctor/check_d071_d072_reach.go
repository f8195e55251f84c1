package doctor

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// way is a connection type, with the listeners that it needs.
type way struct {
	kind     string // as a JWT spells it
	protocol string // what its clients speak, on whichever listener
	listener string // whose certificate they see, as in [Certificate]; "" for the client port
	open     func(*Varz) bool
	add      string // how to open it
}

const addWebSocket = "add a websocket block to the server's configuration and restart it, or give --websocket to cotalctl broker run"

var ways = []way{
	{contract.ViaStandard, "NATS", "", func(v *Varz) bool { return v.Port != 0 }, "give the server a port for clients"},
	{contract.ViaWebSocket, "NATS", "websocket", (*Varz).mayHaveWebSocket, addWebSocket},
	{contract.ViaMQTT, "MQTT", "mqtt", func(v *Varz) bool { return v.MQTTPort != 0 },
		"add an mqtt block to the server's configuration and restart it, or give --mqtt to cotalctl broker run"},
	{contract.ViaMQTTWS, "MQTT", "websocket", func(v *Varz) bool { return v.MQTTPort != 0 && v.mayHaveWebSocket() },
		"add an mqtt block and a websocket block to the server's configuration and restart it, or give --mqtt and --websocket to cotalctl broker run"},
	{contract.ViaLeaf, "leaf node", "leaf", func(v *Varz) bool { return v.LeafPort != 0 },
		"add a leafnodes block with a port to the server's configuration and restart it, or give --leafnodes to cotalctl broker run"},
	{contract.ViaLeafWS, "leaf node", "websocket", func(v *Varz) bool { return v.LeafPort != 0 && v.mayHaveWebSocket() },
		"add a leafnodes block and a websocket block to the server's configuration and restart it, or give --leafnodes and --websocket to cotalctl broker run"},
}

// mayHaveWebSocket is also true for the snapshot of a release that did not record the port.
func (v *Varz) mayHaveWebSocket() bool { return v.WebSocketPort == nil || *v.WebSocketPort != 0 }

// needs returns groups of ways, of which the profile's clients need one each. A profile that names MQTT beside NATS has clients of both.
// The types of a user as found only say what it may use.
func (p Profile) needs() (groups [][]way) {
	for _, w := range ways {
		switch last := len(groups) - 1; {
		case !slices.Contains(p.Types, w.kind):
		case last >= 0 && (p.AsFound || groups[last][0].protocol == w.protocol):
			groups[last] = append(groups[last], w)
		default:
			groups = append(groups, []way{w})
		}
	}
	return groups
}

// judgeListeners (D071) fails if no server has a listener for a profile's clients. A server without one gets advice.
func judgeListeners(j *judging) (rows []Result) {
	const want = "a listener of the profile's connection type"
	servers := j.usable()
	if len(j.expect.Profiles) == 0 || len(servers) == 0 {
		return nil
	}
	for _, p := range j.expect.Profiles {
		for _, group := range p.needs() {
			closed := slice.Filter(servers, func(m *member) bool {
				return !slices.ContainsFunc(group, func(w way) bool { return w.open(m.varz) })
			})
			for _, m := range servers {
				if len(closed) < len(servers) {
					j.noteCertificate(m, group[0].listener)
				}
			}
			kinds := strings.Join(slice.Map(group, func(w way) string { return w.kind }), " or ")
			for _, m := range closed {
				r := Result{Object: "profile " + p.Name, Server: &m.Name, Status: Pass, Got: "no listener for " + kinds, Want: want, Hint: group[0].add}
				if len(closed) == len(servers) {
					r.Status = Fail
				} else if j.behindLeaf(m) { // it has clients of its own
					continue
				}
				rows = append(rows, r)
			}
		}
	}
	if rows == nil {
		return []Result{{Status: Pass, Got: "every profile has one on every server", Want: want}}
	}
	return rows
}

// noteCertificate names the certificate of a listener as not checked, unless it is that of an address which was dialed.
func (j *judging) noteCertificate(m *member, listener string) {
	what := "whether clients accept the certificate of the " + listener + " listener of"
	for _, c := range m.varz.TLS {
		dialed := func(id Identity) bool { return id.NotAfter.Equal(c.NotAfter) }
		if c.Listener == listener && !slices.ContainsFunc(slices.Concat(j.snap.Identities, j.snap.Named), dialed) && !slices.Contains(j.unreached[what], m) {
			j.unconfirmed(what, m)
		}
	}
}

// admits reports whether some profile may connect in one of the ways.
func (e Expect) admits(kinds ...string) bool {
	return slices.ContainsFunc(e.Profiles, func(p Profile) bool {
		return slices.ContainsFunc(p.Types, func(kind string) bool { return slices.Contains(kinds, kind) })
	})
}

// judgeCertificates (D072) fails for an address of the connection at which the certificate does not pass. Clients that are given this
// address check it in the same way. It also fails for one that refuses the doctor's certificate. At an address that a server only
// advertises, clients may have other certificates, so that is listed as not checked.
func judgeCertificates(j *judging) (rows []Result) {
	for _, id := range j.snap.Named {
		if !id.Rejected && !id.Refuses && id.NotAfter.IsZero() {
			continue
		}
		r := Result{Object: "address " + id.Address, Server: at(id.Found.Name), Status: Pass, Got: "accepted", Want: "a certificate that clients accept"}
		if id.Rejected {
			r.Status = Fail
			r.Got, _, _ = strings.Cut(id.Error, "; hint: ")
			r.Hint = "renew the certificate of the server there, for this name and from the authority that the clients trust, then reload it"
		}
		if id.Refuses {
			r.Status = Fail
			r.Got = "it refuses the doctor's client certificate"
			r.Want = "a server that accepts the clients' certificates"
			r.Hint = "give that server the clients' authority as its ca_file, as the others have, then reload it"
		}
		rows = append(rows, r)
	}
	for _, m := range j.view.members {
		if slices.ContainsFunc(j.snap.Identities, func(id Identity) bool { return id.Of == m.ID && id.Refuses }) {
			j.unconfirmed("whether clients can connect, because the doctor's client certificate is refused by", m)
		}
	}
	return rows
}
