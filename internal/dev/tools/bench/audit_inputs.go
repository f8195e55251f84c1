package main

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// userRule is a typical user rule: it inspects every publish entry. It finds nothing in the fleet.
const userRule = `# METADATA
# title: R001
# description: a credential publishes on the operations subjects
# custom:
#   severity: error
package ops

import data.audit.lib

findings contains f if {
	some p in input.principals
	some e in lib.allows(p.pub)
	w := lib.publishes(p, e, "app.*.ops.>", [])
	f := {"principal": p.id, "entry": e.text, "witness": w, "message": "publishes on the operations subjects"}
}
`

func writeUserRule(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "ops.rego"), []byte(userRule), 0o600)
}

// writeAllowAll writes n user JWTs of one account, without permissions or expiry.
func writeAllowAll(dir string, n int) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	account, err := nkeys.CreateAccount()
	if err != nil {
		return err
	}
	for i := range n {
		seed := newSeed()
		public, err := publicUser(seed)
		if err != nil {
			return err
		}
		claims := jwt.NewUserClaims(public)
		claims.Name = fmt.Sprintf("user%d", i)
		token, err := claims.Encode(account)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, claims.Name+".jwt"), []byte(token), 0o600); err != nil {
			return err
		}
	}
	return nil
}
