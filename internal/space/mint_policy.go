package space

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/issue"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// ofPolicy mints with the profile's scoped key. Without one, or where it cannot express this user's values, it mints a full credential.
func (m *minting) ofPolicy() (*Minted, error) {
	account, err := AccountOf(m.contract, m.topology, m.profile, m.Account)
	if err != nil {
		return nil, err
	}
	if account == contract.SystemAccount {
		return m.withKey(trust.ScopedKey{Name: m.profile.Name, Profile: m.profile.Name, Account: account})
	}
	k, ok := m.record.ScopedKey(m.profile.Name)
	if !ok || k.Profile != m.profile.Name || k.Account != account {
		return m.plain()
	}
	out, err := m.withKey(k)
	if !errors.As(err, &issue.UnfitError{}) {
		return out, err
	}
	if out, err = m.plain(); err == nil {
		fmt.Fprintf(m.env.Notes, "cotalctl: note: the key of profile %s cannot express these values, so the credential carries its own "+
			"permissions: mint it again when the profile changes\n", m.profile.Name)
	}
	return out, err
}

// input reads the parameters once, since standard input cannot be read again. For a policy it names all that are missing in one line.
func (m *minting) input() (compile.Input, error) {
	if m.given != nil {
		return *m.given, nil
	}
	in, err := m.Input(m.profile, m.record.Space)
	if err != nil || !m.contract.Policy || m.Scoped != "" {
		return in, err
	}
	m.given = &in
	var names, flags []string
	for _, p := range m.profile.Params {
		if _, given := in.Values[p.Name]; !given && !p.Optional && p.Default == nil {
			names, flags = append(names, "{"+p.Name+"}"), append(flags, "--set "+p.Name+"=VALUE")
		}
	}
	if len(names) > 0 {
		return in, exit.Usage(fmt.Errorf("profile %s needs a value for %s", m.profile.Name, strings.Join(names, ", ")), "add "+strings.Join(flags, " "))
	}
	return in, nil
}

// Consumer is a consumer that a user may work with. A client that chooses another name or filter is refused.
type Consumer struct {
	Stream, Name string
	Create       bool   // the client creates it
	Filter       string // that the client must give then; "" is any
}

// consumers reads the consumers of the profile's consume lines from the user's grants.
func (m *minting) consumers(in compile.Input) ([]Consumer, error) {
	scope, err := issue.NewScope(m.contract, m.topology, m.profile, in)
	if err != nil {
		return nil, err
	}
	grants, err := compile.Resolve(scope, m.topology.Account(m.profile.Name, m.profile.Home))
	found := map[string]Consumer{}
	for _, g := range grants {
		_, call, _ := strings.Cut(string(g.Entry.Pattern), ".API.CONSUMER.")
		tokens := strings.Split(call, ".") // verb, stream, consumer, filter
		if g.Deny || g.Row.Short != "consume" || tokens[0] != "INFO" && tokens[0] != "CREATE" {
			continue
		}
		if id := tokens[1] + "/" + tokens[2]; !found[id].Create {
			found[id] = Consumer{tokens[1], tokens[2], tokens[0] == "CREATE", strings.Join(tokens[3:], ".")}
		}
	}
	return contract.Sorted(found), err
}

// ClientURL returns where the holder can connect with a NATS client: the servers that were named, else the broker that runs on the
// directory, else its recorded servers. It is "" where none is known that fits the profile's connection types.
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
	if urls = byType[contract.ViaStandard]; urls == nil { // a client cannot mix the two
		urls = byType[contract.ViaWebSocket]
	}
	return strings.Join(urls, ","), nil
}

func (m *minting) serverURLs() ([]string, error) {
	if m.Server != "" {
		return strings.Split(connect.Redacted(m.Server), ","), nil
	}
	if r := m.dir.Announced(m.env.Context); r != nil {
		return []string{r.URL, r.WebSocket}, nil
	}
	servers, err := m.dir.Servers()
	var urls []string
	for _, s := range servers {
		host, port, notHostPort := net.SplitHostPort(s.Address)
		if notHostPort != nil || host != "" && !net.ParseIP(host).IsUnspecified() && port != "-1" { // a listen address may name no server
			urls = append(urls, s.Address)
		}
	}
	return urls, err
}
