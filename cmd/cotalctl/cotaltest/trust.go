package cotaltest

import (
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Signer makes a new key a trust anchor for an hour, with the roles that its scope names.
func (s *Space) Signer(owner string, scope map[string]any) ep.Signer {
	s.t.Helper()
	key := Must(nkeys.CreateUser())(s.t)
	id, now := Must(key.PublicKey())(s.t), time.Now()
	anchor := Must(ep.Marshal(map[string]any{"keyId": id, "publicKey": id, "owner": owner, "roles": slices.Sorted(maps.Keys(scope)),
		"scope": scope, "validFrom": now.Add(-time.Hour).UnixMilli(), "validTo": now.Add(time.Hour).UnixMilli()}))(s.t)
	Must(api.AddSigner.Call(s.env.Context, s.operator, anchor))(s.t)
	return ep.Signer{Space: Name, KeyID: id, Key: key}
}

// RevokeSigner revokes a trust anchor.
func (s *Space) RevokeSigner(keyID string) {
	s.t.Helper()
	Must(api.RevokeSigner.Call(s.env.Context, s.operator, api.SignerName{KeyID: keyID}))(s.t)
}

// Revise is like [Space.Register], but allows the governed traits of the given commands to be removed or changed.
func (s *Space) Revise(def ep.Definition, instance string, commands ...string) ([]byte, error) {
	out, err := api.AddEndpoint.Call(s.env.Context, s.operator, api.Registration{Definition: def, Instance: instance, Revise: commands, Creds: true})
	return []byte(out.Creds), err
}
