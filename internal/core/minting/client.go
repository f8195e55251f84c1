package minting

import (
	"net"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
)

// inbox returns the inbox prefix that the profile states, or else a prefix derived from the permissions. "" means the clients' default, _INBOX.
func (m *run) inbox(claims *jwt.UserClaims, scope *jwt.UserScope, in compile.Input) (string, error) {
	if len(m.profile.Inbox.Parts) == 0 {
		return inboxOf(claims, scope, connectionID(m.profile, in, claims.Subject)), nil
	}
	prefix, err := StatedInbox(m.contract, m.topology, m.profile, in, claims.Subject)
	if prefix == connect.SharedInbox {
		prefix = ""
	}
	return prefix, err
}

// connectionID returns the value of a parameter whose default is the user's key. If no such value was given, it returns key.
func connectionID(p *contract.Profile, in compile.Input, key string) string {
	for _, param := range p.Params {
		if given, _ := in.Values[param.Name].(string); given != "" && param.Default == contract.DefaultUserKey {
			return given
		}
	}
	return key
}

// StatedInbox expands the profile's "inbox:" for the user with the given public key.
func StatedInbox(c *contract.Contract, t *contract.Topology, p *contract.Profile, in compile.Input, key string) (string, error) {
	in.UserKey = key
	bound, err := credential.NewScope(c, t, p, in)
	if err != nil {
		return "", err
	}
	return bound.Text(p.Inbox)
}

// inboxOf derives a user's inbox prefix from its permissions. It returns "" for _INBOX, and if the user cannot receive replies.
func inboxOf(claims *jwt.UserClaims, scope *jwt.UserScope, id string) string {
	sub := claims.Sub
	if scope != nil {
		sub = scope.Template.Sub
		sub.Allow = slices.Clone(sub.Allow)
		for i, entry := range sub.Allow {
			sub.Allow[i] = strings.ReplaceAll(entry, "{{subject()}}", claims.Subject)
		}
	}
	if inbox := connect.Inbox(sub, id, connect.SharedInbox, connect.OwnInbox(claims.Subject)); inbox != connect.SharedInbox {
		return inbox
	}
	return ""
}

// Consumer is a consumer that a user may use. The server refuses any other name or filter.
type Consumer struct {
	Stream, Name string
	Create       bool   // the client creates it
	Filter       string // the filter that the client must create it with; "" allows any filter
}

// consumers reads the consumers of the profile's consume lines from the user's grants.
func (m *run) consumers(in compile.Input) ([]Consumer, error) {
	scope, err := credential.NewScope(m.contract, m.topology, m.profile, in)
	if err != nil {
		return nil, err
	}
	grants, err := compile.Resolve(scope, m.topology.Account(m.profile.Name, m.profile.Home))
	found := map[string]Consumer{}
	for _, g := range grants {
		_, call, _ := strings.Cut(string(g.Entry.Pattern), ".API.CONSUMER.")
		tokens := strings.Split(call, ".") // verb, stream, consumer, filter
		allowsConsume := !g.Deny && g.Row.Short == "consume"
		namesConsumer := tokens[0] == "INFO" || tokens[0] == "CREATE"
		if !allowsConsume || !namesConsumer {
			continue
		}
		if id := tokens[1] + "/" + tokens[2]; !found[id].Create { // a CREATE grant wins over an INFO grant, because it has the filter
			found[id] = Consumer{Stream: tokens[1], Name: tokens[2], Create: tokens[0] == "CREATE", Filter: strings.Join(tokens[3:], ".")}
		}
	}
	return sorted.Values(found), err
}

// ClientURL returns the URLs for the user's NATS client: the named servers, or the broker that runs on the directory, or its recorded
// servers. It returns "" if none suits the profile's connection types.
func (m *Minted) ClientURL() (string, error) {
	urls, err := m.from.serverURLs()
	if err != nil {
		return "", err
	}
	byType := map[string][]string{}
	for _, url := range urls {
		via := contract.ViaStandard
		if strings.HasPrefix(url, "ws://") || strings.HasPrefix(url, "wss://") {
			via = contract.ViaWebSocket
		}
		if url != "" && m.Of.ConnectsVia(via) && !slices.Contains(byType[via], url) {
			byType[via] = append(byType[via], url)
		}
	}
	if urls = byType[contract.ViaStandard]; urls == nil { // a client cannot mix standard and WebSocket URLs
		urls = byType[contract.ViaWebSocket]
	}
	return strings.Join(urls, ","), nil
}

func (m *run) serverURLs() ([]string, error) {
	if m.Server != "" {
		return strings.Split(connect.Redacted(m.Server), ","), nil
	}
	if broker := m.dir.Announced(m.env.Context); broker != nil { // it runs on the directory
		return []string{broker.URL, broker.WebSocket}, nil
	}
	servers, err := m.dir.Servers()
	var urls []string
	for _, s := range servers {
		host, port, errSplit := net.SplitHostPort(s.Address)
		wildcardHost := host == "" || net.ParseIP(host).IsUnspecified()
		if errSplit == nil && (wildcardHost || port == "-1") { // such an address cannot be dialed
			continue
		}
		urls = append(urls, s.Address)
	}
	return urls, err
}
