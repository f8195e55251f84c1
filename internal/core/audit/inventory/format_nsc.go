package inventory

import (
	"encoding/json"
	"path/filepath"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// An nsc store is a tree of JWT files:
//
//	OPERATOR/OPERATOR.jwt
//	OPERATOR/accounts/ACCOUNT/ACCOUNT.jwt
//	OPERATOR/accounts/ACCOUNT/users/USER.jwt

// isStoreFile recognises the JWT that has the name of its folder, and the store's .nsc marker file.
func isStoreFile(f *file) bool {
	name := filepath.Base(f.name)
	return name == filepath.Base(f.dir)+".jwt" && isJWT(f) || name == ".nsc" && !f.named && json.Valid(f.text) && !isCompiled(f)
}

func readStoreFile(r *reader, f *file) error {
	if !isJWT(f) {
		return nil
	}
	claims, err := r.addJWT(Origin{At: problem.Pos{File: f.name}}, f.text)
	if err == nil && (claims.ClaimType() == jwt.OperatorClaim || claims.ClaimType() == jwt.AccountClaim && filepath.Base(filepath.Dir(f.dir)) == "accounts") {
		r.owners[f.dir] = claims.Claims().Subject
	}
	return err
}

// finishStores finds users in the folder of another account, and accounts in the store of another operator.
func finishStores(r *reader) {
	for _, u := range r.Users {
		if u.JWT != nil {
			r.misfiled(&u.Origin, u.AccountKey(), "users", filepath.Dir)
		}
	}
	for _, a := range r.Accounts {
		if a.JWT == nil {
			continue
		}
		if op := r.signer(a.JWT); op != nil {
			r.misfiled(&a.Origin, op.JWT.Subject, "accounts", func(file string) string { return filepath.Dir(filepath.Dir(file)) })
		}
	}
}

// misfiled records each copy of a JWT that is in the "users" or "accounts" folder of an owner other than its signer.
func (r *reader) misfiled(o *Origin, signer, name string, folderOf func(file string) string) {
	for _, file := range append([]string{o.At.File}, o.Copies...) {
		folder := folderOf(file)
		// The first letter of a key is its kind: only accounts own users, and only operators own accounts.
		owner := r.owners[filepath.Dir(folder)]
		if owner != "" && owner != signer && strings.HasPrefix(signer, owner[:1]) && filepath.Base(folder) == name {
			if o.Misfiled == nil {
				o.Misfiled = map[string]string{}
			}
			o.Misfiled[file] = owner
		}
	}
}
