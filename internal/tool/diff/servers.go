package diff

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// comparedKeys are further keys that cannot be compared while their variable is not set.
var comparedKeys = strings.Fields(`allowed_connection_types stream service subject response tls verify verify_and_map
	account_token_position`)

func (s *Side) server(server *inventory.Server) {
	at := s.places[server]
	top := server.Conf.Root
	p := s.partyIn(at.shown, at.identity("server", "", ""), "server")
	s.serverUnknowns(server)
	p.doors(server)
	for _, l := range server.Listeners {
		p.listener(l)
	}
	for _, key := range server.TrustedKeys {
		p.grant("key", "trusts accounts signed by "+key)
	}
	p.otherKeys(top, "")
	p.payload(cmp.Or(top.Get("max_payload").Int(), -1))
	p.limit("connections", top.Get("max_connections").Int() < 0)
	p.setting("system_account", server.SystemKey)
	p.monitoring(top)
	if top.Get("jetstream").Enabled() {
		p.grant("jetstream", "runs JetStream")
	}
	blocks := map[string]*natsconf.Node{}
	for _, n := range server.Conf.Accounts() {
		blocks[natsconf.AccountName(n)] = n
	}
	for _, a := range server.Accounts {
		account := s.partyIn(at.shown, at.identity("account", a.Label, ""), a.Name)
		account.account(a, nil)
		account.otherKeys(blocks[a.Label], "")
		if top.Get("authorization", "auth_callout") != nil {
			s.partyIn(at.shown, at.identity("defaults", "", a.Label), "defaults of "+a.Name).may(cmp.Or(a.Defaults, &inventory.Powers{}))
		}
		for _, n := range blocks[a.Label].Get("limits").Fields() {
			account.limit(n.Name, n.Value == int64(0) && n.Name != "max_payload")
		}
		account.limit("storage", noStorage(blocks[a.Label].Get("jetstream")))
		account.payload(orNoLimit(blocks[a.Label].Get("limits", "max_payload")))
		if blocks[a.Label].Get("jetstream").Enabled() {
			account.grant("jetstream", "turns JetStream on")
		}
	}
	for _, u := range server.Users {
		s.user(u)
	}
}

func (s *Side) serverUnknowns(server *inventory.Server) {
	for _, u := range server.Unknowns {
		if u.Matters {
			s.Unknown = append(s.Unknown, fmt.Sprintf("%s: %s is not set, and its value affects access", u.At, u.What))
		}
	}
	for n := range server.Conf.Root.All() {
		if n.Unset && slices.Contains(comparedKeys, n.Name) {
			s.Unknown = append(s.Unknown, fmt.Sprintf("%s: the variable of %s is not set", n.At, n.Name))
		}
	}
	for _, r := range server.Refusals {
		s.Unknown = append(s.Unknown, fmt.Sprintf("%s: the server refuses this: %s", r.At, r.Reason))
	}
	if server.OperatorMode && server.TrustedKeys == nil {
		s.Unknown = append(s.Unknown, server.At.File+": its operator cannot be read")
	}
}

// doors adds the audit's findings about access without credentials: an open server, an open peer port, a user without a password.
func (p *party) doors(server *inventory.Server) {
	p.findings(server, "A060", "A064", "A090")
	for _, u := range server.Users {
		if u.NameSuffices() && u.Anonymous() { // A090 leaves it out, although its name also logs in at the other ports
			p.note(fact{kind: "server", text: u.Name + ": has no password", key: "A090" + u.Name, quiet: inventory.IsNoAuthUser(u)})
		}
	}
}

func (p *party) findings(server *inventory.Server, codes ...string) {
	for _, code := range codes {
		for _, hit := range checks.Lookup(code).Server(&checks.Context{}, server) {
			text := strings.TrimPrefix(hit.Subject+": ", ": ") + hit.Says + " (" + code + ")"
			p.note(fact{kind: "server", text: text, key: code + hit.Subject, extent: token(hit.Says)})
		}
	}
}

// hostOf returns the address on which a block listens, or "" for every address.
func hostOf(block *natsconf.Node) string {
	host := block.Get("host").Text()
	if listen := block.Get("listen"); listen != nil {
		host, _ = cutPort(listen.Text())
	}
	return oneAddress(host)
}

func cutPort(address string) (host, port string) {
	if i := strings.LastIndex(address, ":"); i >= 0 {
		return address[:i], address[i+1:]
	}
	return address, ""
}

func oneAddress(host string) string {
	if slices.Contains([]string{"0.0.0.0", "::", "[::]"}, host) {
		return ""
	}
	return host
}

// monitoring adds the ports of HTTP. The monitoring ports share one address, which is that of the client port unless they state one.
func (p *party) monitoring(top *natsconf.Node) {
	var stated []string
	for _, key := range []string{"http", "https"} {
		if host, port := cutPort(top.Get(key).Text()); port != "" {
			stated = append(stated, oneAddress(cmp.Or(host, hostOf(top))))
		}
	}
	for _, key := range []string{"http", "https", "http_port", "https_port", "prof_port"} {
		n := top.Get(key)
		if n == nil {
			continue
		}
		hosts := stated
		if hosts == nil || key == "prof_port" {
			hosts = []string{hostOf(top)}
		}
		value := fmt.Sprint(n.Value)
		_, port := cutPort(value)
		for _, host := range hosts {
			f := fact{kind: "server", text: "opens " + key + " " + value, key: strings.TrimSuffix(key, "_port") + " " + cmp.Or(port, value)}
			if host != "" {
				f.extent = token(host)
			}
			p.note(f)
		}
	}
}

func (p *party) listener(l *inventory.Listener) {
	port := "the " + l.Kind + " port"
	if host := hostOf(l.Block); host == "" {
		p.note(fact{kind: "server", text: "opens " + port + " on every address", key: port})
	} else {
		p.note(fact{kind: "server", text: "opens " + port + " on " + host, key: port, extent: token(host)})
	}
	if user := l.Block.Get("no_auth_user").Text(); user != "" {
		p.grant("server", port+" admits any client as "+user)
	}
	if l.Certificates {
		tls := l.Block.Get("tls")
		p.note(fact{kind: "server", text: port + " accepts a set of certificates", key: port + " tls", usual: true,
			extent: token(fingerprint(plain(tls.Get("ca_file")), plain(tls.Get("pinned_certs")), plain(tls.Get("insecure"))))})
	} else {
		p.note(fact{kind: "server", text: port + " needs no client certificate", key: port + " tls", usual: true})
	}
	if l.Block.Get("tls") == nil || l.Block.Get("allow_non_tls").True() || l.Block.Get("no_tls").True() {
		p.note(fact{kind: "server", text: port + " accepts connections without TLS", key: port + " plain", usual: true})
	}
	if l.MapsUsers {
		p.grant("server", port+" accepts a certificate in place of a password")
	}
	if len(l.Logins) == 0 && l.Kind != "client" && !l.Peers() {
		p.grant("server", port+" accepts the logins of the client port")
	}
	for _, login := range l.Logins {
		name := "a token"
		if login.ID.Name != "token" {
			name = login.ID.Text()
		}
		p.grant("server", port+" lets "+name+" into account "+login.Account)
	}
}

// plain formats a configuration value for comparison, ignoring positions, order and passwords.
func plain(n *natsconf.Node) string {
	if n == nil {
		return ""
	}
	if n.Name == "password" {
		return fmt.Sprint(n.Value != "")
	}
	var parts []string
	for _, c := range n.Children {
		parts = append(parts, fmt.Sprintf("%q:%s", cmp.Or(c.Name, c.Key), plain(c)))
	}
	slices.Sort(parts)
	return fmt.Sprintf("%#v%v", n.Value, parts)
}
