//go:build integration

package writers

import (
	"path/filepath"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const nscOperatorFile = "stores/acme/acme.jwt"

// nscOwner does to the files of a store what its owner does with nsc.
type nscOwner struct {
	w                    *drawnWorld
	root, signer, system nkeys.KeyPair
}

// newNscOwner makes the operator acme with a signing key, and the accounts SYS and APP.
func newNscOwner(w *drawnWorld) *nscOwner {
	o := &nscOwner{w: w}
	o.root = o.newKey(nkeys.PrefixByteOperator)
	o.system = o.newKey(nkeys.PrefixByteAccount)
	w.write("stores/acme/.nsc", `{"name":"acme","kind":"operator","version":"1"}`)
	o.replaceSigner()
	for name, key := range map[string]nkeys.KeyPair{"SYS": o.system, "APP": o.newKey(nkeys.PrefixByteAccount)} {
		c := jwt.NewAccountClaims(must.Get(key.PublicKey()))
		c.Name = name
		o.store(must.Get(c.Encode(o.signer)))
	}
	return o
}

func (o *nscOwner) newKey(kind nkeys.PrefixByte) nkeys.KeyPair {
	key := must.Get(nkeys.CreatePair(kind))
	public := must.Get(key.PublicKey())
	o.w.write(filepath.Join("keys", "keys", public[:1], public[1:3], public+".nk"), string(must.Get(key.Seed())))
	return key
}

// replaceSigner makes a new key the operator's only signing key.
func (o *nscOwner) replaceSigner() {
	o.signer = o.newKey(nkeys.PrefixByteOperator)
	c := jwt.NewOperatorClaims(must.Get(o.root.PublicKey()))
	c.Name = "acme"
	c.SystemAccount = must.Get(o.system.PublicKey())
	c.SigningKeys.Add(must.Get(o.signer.PublicKey()))
	o.w.write(nscOperatorFile, must.Get(c.Encode(o.root)))
}

func (o *nscOwner) signAccounts(key nkeys.KeyPair) {
	for _, token := range o.accounts() {
		o.store(must.Get(must.Get(jwt.DecodeAccountClaims(token)).Encode(key)))
	}
}

func (o *nscOwner) accounts() []string { return o.w.readAll("stores/acme/accounts/*/*.jwt") }

func (o *nscOwner) store(token string) {
	name := must.Get(jwt.DecodeAccountClaims(token)).Name
	o.w.write(filepath.Join("stores", "acme", "accounts", name, name+".jwt"), token)
}

func (o *nscOwner) systemUser() natstest.Creds {
	return (&natstest.Account{Key: o.system}).User(o.w, jwt.Permissions{}, func(c *jwt.UserClaims) {
		c.Expires = time.Now().Add(time.Hour).Unix() // the doctor wants an expiry
	})
}

func (o *nscOwner) pullAll() {
	o.w.note("$ nsc pull --all")
	for _, token := range o.w.servedAccounts() {
		o.store(token)
	}
}

func (o *nscOwner) pushAll() {
	o.w.note("$ nsc push --all")
	nc := o.w.cluster[0].Connect(o.w, o.systemUser())
	defer nc.Close()
	for _, token := range o.accounts() {
		natstest.Push(o.w, nc, token, len(o.w.cluster))
	}
}
