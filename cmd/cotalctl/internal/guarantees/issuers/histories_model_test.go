//go:build integration && unix

package issuers

import (
	"cmp"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

type object = map[string]any

// design is what a history edits. The list under "revoked" is not part of it, because the commands write that.
type design struct {
	Head     object            // the other keys of the logins file
	Names    map[string]string // of the issuers, by kind
	Issuers  map[string]object // by kind
	Rules    []object
	Profiles map[string]object
	Strict   bool           // the contract's grammar refuses every name
	Provider map[string]int // which of two providers or CAs an issuer has, by kind
}

func (d *design) clone() *design {
	var c design
	must.OK(json.Unmarshal(must.Get(json.Marshal(d)), &c))
	return &c
}

const (
	bearers     = "bearers"
	oidc        = "oidc"
	kubernetes  = "kubernetes"
	certificate = "certificate"
)

var issuerKinds = []string{bearers, oidc, kubernetes, certificate}

// otherClaim is what names a person apart from sub.
var otherClaim = map[string]string{bearers: "user", oidc: "preferred_username", kubernetes: "serviceaccount", certificate: "cn"}

// member is one of the two people of an issuer. Only the first is ever revoked, so the second shows whether its rule works.
type member struct {
	kind, id string
	first    bool
}

var members = []member{{bearers, "bo", true}, {bearers, "cy", false}, {oidc, "ann", true}, {oidc, "dan", false},
	{kubernetes, "cart", true}, {kubernetes, "mail", false}, {certificate, "meter", true}, {certificate, "pump", false}}

func (d *design) bearer(m member) object {
	list := d.Issuers[bearers][bearers].([]any)
	if m.first {
		return list[0].(object)
	}
	return list[1].(object)
}

func (d *design) subject(m member) string {
	switch m.kind {
	case bearers:
		return d.bearer(m)["name"].(string)
	case oidc:
		return "auth0|" + m.id
	case kubernetes:
		return "system:serviceaccount:shop:" + m.id
	}
	return m.id
}

func hashOf(secret string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(secret))) }

// world has the providers that all histories share.
var world = sync.OnceValue(func() (w struct {
	providers [2]*local.Issuer
	cas       [2]*local.Certificate
	server    *local.Certificate
}) {
	for i := range 2 {
		w.providers[i] = must.Get(local.Start())
		w.cas[i] = must.Get(local.NewCA(fmt.Sprint("devices ", i), time.Now()))
	}
	w.server = must.Get(w.cas[0].Issue(x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}))
	return w
})

// proof returns what a person would send to the issuers as they are now declared.
func (d *design) proof(m member) nats.Option {
	provider := world().providers[d.Provider[m.kind]]
	var claims object
	switch m.kind {
	case bearers:
		secrets := []string{m.id + "-secret", m.id + "-second-secret"}
		return nats.Token(secrets[slices.IndexFunc(secrets, func(s string) bool { return hashOf(s) == d.bearer(m)["sha256"] })])
	case oidc:
		claims = provider.Keycloak(m.id, nil, time.Now(), time.Hour)
	case kubernetes:
		claims = provider.Kubernetes("shop", m.id, time.Now(), time.Hour)
	default:
		own := must.Get(world().cas[d.Provider[m.kind]].Issue(x509.Certificate{Subject: pkix.Name{CommonName: m.id},
			ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}))
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(world().cas[0].PEM)
		return nats.Secure(&tls.Config{RootCAs: roots, Certificates: []tls.Certificate{must.Get(tls.X509KeyPair(own.PEM, own.KeyPEM))}})
	}
	claims["sub"] = d.subject(m)
	claims["aud"] = d.Issuers[m.kind]["audience"]
	return nats.Token(must.Get(provider.Sign(claims)))
}

func firstDesign(ofPolicy bool) *design {
	bearer := func(id string) object {
		return object{"name": id, "sha256": hashOf(id + "-secret"), "claims": object{"user": id}}
	}
	url := world().providers[0].URL
	d := &design{Head: object{"logins": "shop", "contract": matrixFolder}, Names: map[string]string{}, Provider: map[string]int{},
		Issuers: map[string]object{
			bearers:     {bearers: []any{bearer("bo"), bearer("cy")}},
			oidc:        {oidc: url, "audience": "nats"},
			kubernetes:  {kubernetes: url, "audience": "pods"},
			certificate: {certificate: "ca0.pem"},
		},
		Profiles: map[string]object{}}
	for _, kind := range issuerKinds {
		d.Names[kind] = kind
		d.Rules = append(d.Rules, object{"id": "ALL-" + kind, "issuer": kind, "profile": "web", "params": object{"user": kind[:1] + "-{sub|token}"}})
	}
	for _, name := range []string{"web", "boss"} {
		d.Profiles[name] = object{"publish": name + ".{user}"}
		if !ofPolicy {
			d.Profiles[name] = object{"lifetime": "1h", "params": object{"user": "user"}, "tags": []any{"user"}, "rows": []any{postRow(name)}}
		}
	}
	if ofPolicy {
		d.Head["contract"] = policyFile
		d.Head["reader"] = "login-reader"
	}
	return d
}

func postRow(profile string) object {
	return object{"id": map[string]string{"web": "WEB", "boss": "BOSS"}[profile], "publish": "{P}." + profile + ".{user}"}
}

// ruleFor is the model of the order of the rules. They test only sub. It returns nil if none matches.
func (d *design) ruleFor(m member) object {
	for _, rule := range d.Rules {
		when, _ := rule["when"].(object)
		test, _ := when["sub"].(object)
		values, _ := test["in"].([]any)
		matches := when == nil || test["is"] == "present" || slices.Contains(append(values, when["sub"], test["equals"]), any(d.subject(m)))
		if rule["issuer"] == m.kind && matches {
			return rule
		}
	}
	return nil
}

func (d *design) granting() []object {
	return slices.DeleteFunc(slices.Clone(d.Rules), func(rule object) bool { return rule["refuse"] != nil })
}

// logins returns the file. Until here, a rule names its issuer by the kind.
func (d *design) logins(revoked []string) object {
	d = d.clone()
	issuers := object{}
	for kind, settings := range d.Issuers {
		issuers[d.Names[kind]] = settings
	}
	for _, rule := range d.Rules {
		rule["issuer"] = d.Names[rule["issuer"].(string)]
	}
	d.Head["issuers"] = issuers
	d.Head["rules"] = d.Rules
	if len(revoked) > 0 {
		d.Head["revoked"] = revoked
	}
	return d.Head
}

const policyHead = `policy: shop
streams: {ORDERS: {subjects: [orders.>]}}
buckets: {logins: {}, spare: {}, notes: {}}
objects: {images: {}}
sets: {common: {subscribe: news.>}}
`

// policyProfiles returns the profiles of the rules, and those for the entries.
func (d *design) policyProfiles() object {
	entries := func(do ...any) object {
		return object{"kv": []any{object{"bucket": "logins", "do": do}, object{"bucket": "spare", "do": do}}}
	}
	all := object{"login-reader": entries("read"), "other-reader": entries("read"), "login-writer": entries("read", "write")}
	for name, profile := range d.Profiles {
		all[name] = profile
	}
	return object{"profiles": all}
}

func (d *design) contractHead() string {
	grammar := map[bool]string{true: "[0-9]{1,64}"}[d.Strict]
	return fmt.Sprintf(`contract: shop
base: true
subjects: {P: "shop_{space}"}
grammars:
  user: {token: %q, hint: "a name"}
kinds: {debt: {key: "debt.{user}", split: true}}
`, cmp.Or(grammar, "[a-z0-9_-]{1,64}"))
}

const contractInvariants = "- {code: C001, kind: never, family: \"{P}.vault.>\", severity: error}\n"
