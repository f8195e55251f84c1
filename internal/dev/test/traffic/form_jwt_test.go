//go:build integration

package traffic_test

import (
	"crypto/sha256"
	"slices"
	"sync"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

type key struct {
	nkeys.KeyPair
	public string
}

var keys, tokens sync.Map

// keyOf returns the same key for the same name, so that both estates of a pair have the same keys.
func keyOf(kind nkeys.PrefixByte, name string) key {
	name = kind.String() + " " + name
	if k, ok := keys.Load(name); ok {
		return k.(key)
	}
	seed := sha256.Sum256([]byte(name))
	pair := must.Get(nkeys.FromRawSeed(kind, seed[:]))
	k := key{pair, must.Get(pair.PublicKey())}
	keys.Store(name, k)
	return k
}

func accountKey(id string) key { return keyOf(nkeys.PrefixByteAccount, id) }
func scopeKey(id string) key   { return accountKey(id + " scope") }
func operatorKey() key         { return keyOf(nkeys.PrefixByteOperator, "operator") }

// sign returns the same token for the same claims. Otherwise the time of issue would be a difference between the estates of a pair.
func sign(claims jwt.Claims, by key) string {
	id := sha256.Sum256([]byte(by.public + toJSON(claims)))
	token, ok := tokens.Load(id)
	if !ok {
		token, _ = tokens.LoadOrStore(id, must.Get(claims.Encode(by.KeyPair)))
	}
	return token.(string)
}

func operatorConf(e *estate, served bool) string {
	system := jwt.NewAccountClaims(accountKey("SYS").public)
	system.Name = "SYS"
	operator := jwt.NewOperatorClaims(operatorKey().public)
	operator.Name, operator.SystemAccount = "operator", system.Subject
	preload := object{system.Subject: sign(system, operatorKey())}
	for _, a := range e.Accounts {
		preload[accountKey(a.ID).public] = sign(accountClaims(e, a, served), operatorKey())
	}
	conf := serverConf(e)
	conf["operator"], conf["system_account"] = sign(operator, operatorKey()), system.Subject
	conf["resolver"], conf["resolver_preload"] = "MEMORY", preload
	return confText(conf, "", 2)
}

func accountClaims(e *estate, a account, served bool) *jwt.AccountClaims {
	c := jwt.NewAccountClaims(accountKey(a.ID).public)
	c.Name = a.name()
	c.Tags.Add(a.Tags...)
	if a.JetStream {
		c.Limits.JetStreamLimits = jwt.JetStreamLimits{MemoryStorage: -1, DiskStorage: -1, Streams: -1, Consumer: -1}
	}
	if a.Closed {
		c.Limits.Conn = connectionLimit(served)
	}
	if a.Defaults != nil {
		c.DefaultPermissions = a.Defaults.claims().Permissions
	}
	if a.Scope != nil {
		scope := jwt.NewUserScope()
		scope.Key, scope.Role, scope.Template = scopeKey(a.ID).public, "member", a.Scope.claims()
		c.SigningKeys.AddScopedSigner(scope)
	}
	for _, x := range a.Exports {
		c.Exports.Add(&jwt.Export{Subject: jwt.Subject(x.Subject), Type: exportType(x.Service), TokenReq: x.Private})
	}
	for _, im := range a.Imports {
		c.Imports.Add(importClaim(e, a.ID, im))
	}
	for _, m := range a.mappings(served) {
		var destinations []jwt.WeightedMapping
		for _, to := range m.To {
			destinations = append(destinations, jwt.WeightedMapping{Subject: jwt.Subject(to), Weight: 100})
			if m.Half {
				destinations[len(destinations)-1].Weight = 50
			}
		}
		c.AddMapping(jwt.Subject(m.From), destinations...)
	}
	return c
}

func exportType(service bool) jwt.ExportType {
	if service {
		return jwt.Service
	}
	return jwt.Stream
}

func importClaim(e *estate, importer string, im imported) *jwt.Import {
	claim := &jwt.Import{Account: accountKey(im.From).public, Subject: jwt.Subject(im.Subject), Type: exportType(im.Service)}
	if im.Local != nil {
		claim.LocalSubject = jwt.RenamingSubject(*im.Local)
	} else if im.Prefix != nil {
		claim.LocalSubject = jwt.RenamingSubject(*im.Prefix + "." + im.Subject)
	}
	if e.permits(importer, im) && slices.ContainsFunc(e.account(im.From).Exports, func(x export) bool { return x.Private && covers(x.Subject, im.Subject) }) {
		activation := jwt.NewActivationClaims(accountKey(importer).public)
		activation.ImportSubject, activation.ImportType = claim.Subject, claim.Type
		claim.Token = sign(activation, accountKey(im.From))
	}
	return claim
}

func (r *rights) claims() (c jwt.UserPermissionLimits) {
	c.Pub, c.Sub = jwt.Permission{Allow: r.Pub, Deny: r.PubDeny}, jwt.Permission{Allow: r.Sub, Deny: r.SubDeny}
	c.NatsLimits = jwt.NatsLimits{Subs: jwt.NoLimit, Data: jwt.NoLimit, Payload: jwt.NoLimit}
	if r.Responses {
		c.Resp = &jwt.ResponsePermission{MaxMsgs: mostResponses}
	}
	if r.NoSubscriptions {
		c.Subs = 0
	}
	if r.TinyPayload {
		c.Payload = tinyPayload
	}
	return c
}

func jwtLogins(e *estate) (list []login) {
	for _, a := range e.Accounts {
		for _, u := range append([]user{{ID: observer, Rights: &rights{Pub: []string{">"}, Sub: []string{">"}}}}, a.Users...) {
			own, issuer := keyOf(nkeys.PrefixByteUser, a.ID+" "+u.ID), accountKey(a.ID)
			c := jwt.NewUserClaims(own.public)
			c.Name = u.name()
			c.Tags.Add(u.Tags...)
			if u.Scoped {
				c.SetScoped(true)
				c.IssuerAccount, issuer = issuer.public, scopeKey(a.ID)
			} else if u.Rights != nil {
				c.UserPermissionLimits = u.Rights.claims()
			}
			l := login{id: u.ID, name: u.name(), account: a.ID, token: sign(c, issuer), key: own.KeyPair}
			if r := a.rightsOf(u); r != nil {
				l.rights = *r
			}
			list = append(list, l)
		}
	}
	return list
}

func (l login) creds() string {
	return string(must.Get(jwt.FormatUserConfig(l.token, must.Get(l.key.Seed()))))
}
