package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// judgeOwnView (D064) reports whether JetStream serves an ordinary login, and whether its account can have further streams.
func judgeOwnView(j *judging) []Result {
	h := j.snap.Health
	if h == nil || h.Login == nil {
		return nil
	}
	r := Result{Object: labeled("account", h.Login.Account), Want: "JetStream answers"}
	r.Got, r.Status, r.Hint = h.Login.verdict(h.Greeting)
	return []Result{r}
}

func (l *Login) verdict(g Greeting) (got string, status Status, hint string) {
	const noLeader = "a JetStream cluster needs a majority of its servers to elect a leader; with a system login, the doctor names the missing ones"
	switch {
	case l.Unasked != "" && (g.JetStream || l.Permissions == nil):
		return l.Unasked, Skip, "give --creds, --context or USER:PASSWORD@ in --server: a login that may publish to $JS.API.INFO and receive the answer, or one of the system account"
	case l.Error != nil && l.Error.Code == jsapi.CodeUnavailable: // also through a server of the cluster that has no JetStream itself
		return "JetStream has no leader", Fail, noLeader
	case l.Unasked != "", !g.JetStream && (l.Silent || l.Error != nil):
		return "the server has no JetStream", Pass, "" // D006 has the advice
	case l.Silent:
		return "it does not answer in time", Fail, noLeader
	case l.Error != nil && l.Error.Code == jsapi.CodeNotForAccount:
		return "JetStream is off for the account", Pass,
			"for streams and buckets, set jetstream: enabled in the account, or give its JWT storage limits; the system account cannot have it"
	case l.Error != nil:
		return l.Error.Description, Fail, "the server announces JetStream: see its log, or run the doctor with a system login"
	}
	var f verdict
	streams := int64(0)
	for _, u := range l.Usage {
		streams += u.Streams
		tier := labeled(" of tier", u.Tier)
		if most := u.Limits.Streams; most > 0 && u.Streams >= most {
			f.note(fmt.Sprintf("%d of %d streams%s in use", u.Streams, most, tier), "no further stream or bucket can be created: raise the account's max_streams")
		}
		if _, near := fill(clamp(u.ReservedStore), u.Limits.Store, 1); near {
			f.note(fmt.Sprintf("%s of the %s of disk%s reserved", textfmt.Size(clamp(u.ReservedStore)), textfmt.Size(u.Limits.Store), tier), hintReserved)
		}
		if _, near := fill(clamp(u.ReservedMemory), u.Limits.Memory, 1); near {
			f.note(fmt.Sprintf("%s of the %s of memory%s reserved", textfmt.Size(clamp(u.ReservedMemory)), textfmt.Size(u.Limits.Memory), tier), hintReserved)
		}
	}
	return f.row("it answers, with " + textfmt.Count(int(streams), "stream") + labeled(" in domain", l.Domain))
}

const hintReserved = "each stream reserves its max_bytes, so a new one may not fit: lower those, or raise the account's limit"

// judgeLoginNeeded (D065) advises if the connected server admits clients without a login. It tries no login, because a server logs each
// refusal as an error.
func judgeLoginNeeded(j *judging) []Result {
	h := j.snap.Health
	if h == nil {
		return nil
	}
	r := Result{Server: at(j.snap.Connected.Name), Status: Pass, Got: "the server asks for one", Want: "a login"}
	switch {
	case !h.Greeting.NeedsLogin:
		r.Got, r.Hint = "the server admits clients without a login", "unless that is meant, give it users and remove no_auth_user; cotalctl audit shows what they may do"
	case j.onlySystemAccount():
		r.Got = "the server asks for one, but has no account besides the system account"
		r.Hint = "unless its authorization block has users, it admits clients without a login: run the doctor without one to find out"
	}
	return []Result{r}
}

// onlySystemAccount reports whether the connected server has no operator, and only the two accounts that every server has.
func (j *judging) onlySystemAccount() bool {
	i := slices.IndexFunc(j.view.members, func(m *member) bool { return m.ID == j.snap.Connected.ID })
	return i >= 0 && j.view.members[i].varz != nil && len(j.view.members[i].varz.Operators) == 0 && len(j.snap.Health.Loaded) == 2
}

// judgeConnections (D068) reports a server that takes no more clients, and configured links to other servers that are down.
func judgeConnections(j *judging) []Result {
	if j.snap.Health == nil {
		return nil
	}
	return j.perServer("room for clients, and every configured link up", func(m *member) (string, Status, string) {
		var f verdict
		v := m.varz
		switch status, near := fill(int64(v.Connections), int64(v.MaxConnections), 1); {
		case status == Fail:
			f.fail(fmt.Sprintf("%d of its max_connections of %d in use", v.Connections, v.MaxConnections), "raise the limit, or close some connections")
		case near:
			f.note(fmt.Sprintf("%d of its max_connections of %d in use", v.Connections, v.MaxConnections), "raise the limit before it is reached")
		}
		if remotes := m.leafsDown(); len(remotes) > 0 && !j.snap.Health.enabledRemotesUp(m) {
			down := f.note // the link serves only other accounts than those of the space
			if slices.ContainsFunc(remotes, j.counts) {
				down = f.fail
			}
			down("its leaf node remote in account "+strings.Join(remotes, ", ")+" is not connected",
				"the log of this server says why: check the remote's URL, login and TLS, and that the hub has a leafnodes listener")
		}
		if clusters := m.gatewaysDown(); len(clusters) > 0 {
			f.fail("its gateway to cluster "+strings.Join(clusters, ", ")+" is not connected",
				"start that cluster, or check the gateway's name, URLs and login; remove one that is gone for good from the gateway block")
		}
		if v.SlowConsumers > 0 && j.expect.NoContract {
			f.note(textfmt.Count(int(v.SlowConsumers), "slow consumer")+" since its start", "they may have lost messages: the log names them")
		}
		return f.row("none is refused or down")
	})
}

// enabledRemotesUp reports whether a server says that each of its leaf node remotes is connected or disabled. VARZ lists a disabled one
// like any other.
func (h *Health) enabledRemotesUp(m *member) bool {
	if !serverfacts.ChecksLeafRemotes.HoldsOn(m.Version) || len(h.Remotes) == 0 {
		return false
	}
	z, _ := h.Remotes[0].good(m.ID)
	return z != nil && len(z.Faults) == 0
}

// leafsDown returns the accounts with a configured leaf node remote and no leaf node connection.
func (m *member) leafsDown() []string {
	if m.leafs == nil {
		return nil
	}
	return slices.DeleteFunc(sortedSet(m.varz.LeafAccounts), func(account string) bool {
		return slices.ContainsFunc(m.leafs.Leafs, func(l Leaf) bool { return l.Account == account || account == "" })
	})
}

// gatewaysDown returns the configured clusters to which the server has no connection.
func (m *member) gatewaysDown() (names []string) {
	if m.gateways == nil {
		return nil
	}
	up := map[string]bool{m.Cluster: true, m.varz.Gateway: true}
	for _, c := range m.gateways.Clusters {
		up[c.Cluster] = len(c.Peers) > 0
	}
	for _, r := range m.varz.GatewayURLs {
		if !up[r.Name] {
			names = append(names, r.Name)
		}
	}
	return names
}
