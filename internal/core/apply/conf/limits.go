package conf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// Further values of --without.
const (
	expiresKey  = "expires"
	accountsKey = "limits"
)

// limits are the profile settings that a configuration without JWTs cannot enforce for one user.
var limits = map[string]func(*contract.Profile) bool{
	"max_payload":       func(p *contract.Profile) bool { return p.MaxPayload > 0 },
	"max_subscriptions": func(p *contract.Profile) bool { return p.Subs > 0 },
	"source_networks":   func(p *contract.Profile) bool { return len(p.SourceNetworks) > 0 },
}

// position returns the position of a key path in the policy file, or of its nearest existing parent.
func (r *planner) position(keys ...string) problem.Pos {
	file := r.Policy.Name
	if profiles := apply.Profiles(r.Policy); len(profiles) > 0 {
		file = profiles[0].Pos.File
	}
	n := source.Parse(&source.Report{}, file, r.Text)
	for _, key := range keys {
		for _, f := range n.Entries() {
			if f.Name == key {
				n = f.Value
			}
		}
	}
	return n.Pos()
}

// checkLimits refuses each unenforceable limit that is not named in --without.
func (r *planner) checkLimits() error {
	known := append(sorted.Keys(limits), expiresKey, accountsKey)
	for _, key := range r.Without {
		if !slices.Contains(known, key) {
			return exit.Usage(fmt.Errorf("--without must be one of %s, not %q", strings.Join(known, ", "), key), source.Suggest(key, known))
		}
	}
	var probs problem.Problems
	stated := r.Policy.Topologies[0].Limits
	for _, account := range sorted.Keys(stated) {
		switch {
		case len(stated[account]) == 0:
		case slices.Contains(r.Without, accountsKey) || r.Checking:
			r.plan.Warn(apply.Note, apply.KindAccount, account, "its limits are not enforced (--without)")
		default:
			probs = append(probs, &problem.Problem{Pos: r.position("accounts", account),
				What: "account " + account + ": apply does not write the limits of an account into a configuration",
				Hint: "set them there yourself, and add --without " + accountsKey})
		}
	}
	for _, p := range apply.Profiles(r.Policy) {
		for _, key := range sorted.Keys(limits) {
			switch {
			case !limits[key](p):
			case slices.Contains(r.Without, key) || r.Checking: // apply has refused it, unless the user agreed
				r.plan.Warn(apply.Note, apply.KindProfile, p.Name, key+" is not enforced (--without)")
			default:
				probs = append(probs, &problem.Problem{Pos: r.position("profiles", p.Name, key),
					What: p.Name + ": " + key + ": a plain configuration has no per-user limits",
					Hint: "add --without " + key + " to apply the policy without this limit"})
			}
		}
	}
	if len(probs) > 0 {
		return exit.Refused(probs.Err(), "")
	}
	return nil
}

// served returns an account with its limits, which no server reports.
func (r *planner) served(role, account string) apply.Served {
	served := apply.Served{Name: role, Key: account, Limits: map[string]int64{}}
	block := r.conf.Root.Get("accounts").Entry(account)
	for name, n := range map[string]*natsconf.Node{
		"consumers":     block.Get("jetstream", "max_consumers"),
		"connections":   block.Get("limits", "max_connections"),
		"subscriptions": block.Get("limits", "max_subscriptions"),
		"payload":       block.Get("limits", "max_payload"),
	} {
		if n != nil && !n.Unknown() {
			served.Limits[name] = n.Int()
		}
	}
	return served
}

// checkMQTT reports settings under which a server cannot create its streams for MQTT.
func (r *planner) checkMQTT(role, account string) {
	p, root := target.MQTTProfile(r.Policy, role), r.conf.Root
	onHub := root.Get("leafnodes", "remotes") != nil // the streams may be there
	if p == nil || root.Get("mqtt") == nil || onHub {
		return
	}
	if n := root.Get("mqtt", "stream_replicas"); n.Int() > 1 && root.Get("cluster") == nil {
		target.WarnMQTT(r.plan, p, "the server is in no cluster; remove stream_replicas at %s, and restart it", n.At)
	}
	block := root.Get("accounts").Entry(account)
	if block == nil {
		return
	}
	jetStream := block.Get("jetstream")
	if jetStream == nil {
		target.WarnMQTT(r.plan, p, "they need JetStream; add jetstream: enabled to account %s at %s, and reload the server", account, block.At)
	}
	if n, least := jetStream.Get("max_streams"), target.StreamsForMQTT(r.Policy, role); n.Int() > 0 && n.Int() < least {
		target.WarnMQTT(r.plan, p, "the account needs %d streams; raise the limit at %s, and reload the server", least, n.At)
	}
	if n := jetStream.Get("max_bytes_required"); n.True() {
		target.WarnMQTT(r.plan, p, "their streams have no max_bytes; remove max_bytes_required at %s, and reload the server", n.At)
	}
}

// checkListeners refuses a login if the listener that it connects to would not look for it in this users list.
func (s *config) checkListeners(l *login, p *contract.Profile) error {
	own := s.Root.Get("leafnodes", "authorization")
	if n := cmp.Or(own.Get("user"), own.Get("nkey"), own.Get(usersKey)); n != nil && p.Leaf() {
		return refusal(n.At, "leaf nodes have logins of their own here, so "+l.User+" could not connect",
			"move them to the users of their accounts")
	}
	for _, via := range [][2]string{{contract.ViaMQTT, "mqtt"}, {contract.ViaMQTTWS, "mqtt"}, {contract.ViaWebSocket, "websocket"},
		{contract.ViaStandard, ""}} {
		n := s.Root.Get(strings.Fields(via[1] + " tls verify_and_map")...)
		if l.Kind == madePassword && p.ConnectsVia(via[0]) && (n.True() || n.Unknown()) {
			return refusal(n.At, "this listener takes user names from certificates, so the password of "+l.User+" would not work",
				"list the certificate's name as a user, and take it over with --adopt-login NAME="+l.User)
		}
	}
	return nil
}
