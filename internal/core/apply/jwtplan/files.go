package jwtplan

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"slices"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// fileOf returns the path of a listed user's credential. A user with its own key gets only a .jwt file.
func (r *Planner) fileOf(u contract.User) string {
	if u.Key != "" {
		return r.Req.Out.Path(u.Name + ".jwt")
	}
	return r.Req.Out.Path(u.Name + ".creds")
}

// Digest identifies the text of a file.
func Digest(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

func credentialIn(path string) (keydir.Issued, error) {
	if _, err := target.ReadFile(path); err != nil {
		return keydir.Issued{}, err
	}
	return credential.Credential(path)
}

// RecoverUsers puts the credentials that a lost run has delivered during a gap back on the roster. Call it before PlanUsers.
func (r *Planner) RecoverUsers(gap keydir.Gap) error {
	if !gap.Open(r.Req.Now()) || r.Req.Checking {
		return nil
	}
	try, err := r.trial()
	if err != nil {
		return err
	}
	known := slice.Group(slices.Concat(r.Roster.Records(), r.Issued), func(i keydir.Issued) string { return i.User })
	for _, u := range r.Req.Policy.Users {
		i, err := credentialIn(r.fileOf(u))
		ours := err == nil && r.Accounts[i.Account] != nil && i.Profile == u.Name // a file has only the user's name
		m := r.Roster.Users[u.Name]
		outdated := i.IssuedAt < gap.From || m != nil && (m.Revoked || i.IssuedAt < m.Newest().IssuedAt)
		if !ours || outdated || known[i.User] != nil {
			continue
		}
		said := "its file has a key from after the backup, which is taken on record"
		if m != nil {
			r.Roster.End(u.Name)
			said += "; the earlier key is revoked"
		}
		i.Profile = u.Profile
		i.Name = u.Name
		text, _ := target.ReadFile(r.fileOf(u)) // without a seed, the credential is replaced
		r.Roster.Users[u.Name] = &keydir.Member{Seed: seedIn(text), Values: u.Values, Issued: []keydir.Issued{i}, RenewAt: i.Expires,
			Digest: Digest(nil)} // it is renewed, because it may be from another policy
		order, err := try(u)
		if err != nil {
			return err
		}
		if !order.allowsAs(credential.Decode(text)) {
			r.Roster.End(u.Name)
			said = "its file has a key from after the backup with other access, so all its keys are revoked"
		}
		r.Plan.Warn(apply.Change, apply.KindUser, u.Name, said)
		known[i.User] = []keydir.Issued{i}
	}
	r.noteUnrecorded(known)
	return nil
}

// allowsAs reports whether a credential allows what a tried order does. The lost run may have had other parameters.
func (o triedOrder) allowsAs(was *jwt.UserClaims) bool {
	now := credential.Decode([]byte(o.trialJWT))
	sameScope := o.Signer.Scoped == "" || o.Signer.Scoped == was.Issuer
	return sameScope && slices.Equal(was.Tags, now.Tags) && reflect.DeepEqual(was.UserPermissionLimits, now.UserPermissionLimits)
}

// noteUnrecorded names the other files that work and are not on record. It revokes none, because the policy may be the backup's.
func (r *Planner) noteUnrecorded(known map[string][]keydir.Issued) {
	entries, _ := os.ReadDir(string(r.Req.Out)) // it may be lost too
	for _, e := range entries {
		path := r.Req.Out.Path(e.Name())
		i, err := credentialIn(path)
		account := r.Accounts[i.Account]
		works := err == nil && account != nil && account.Trusts(i.Issuer) && !account.Revokes(i) && i.Expires >= r.Req.Now().Unix()
		if works && known[i.User] == nil {
			r.Plan.Warn(apply.Note, apply.KindPolicy, r.Plan.Policy, "a credential that is not on record still works: list its user, or run "+
				"cotalctl revoke "+show.Arg(path))
		}
	}
}

// seedIn returns the raw seed of a credential file, or nil.
func seedIn(text []byte) []byte {
	key, err := jwt.ParseDecoratedUserNKey(text)
	if err != nil {
		return nil
	}
	defer key.Wipe()
	seed, _ := key.Seed() // it was made from one
	_, raw, _ := nkeys.DecodeSeed(seed)
	return raw
}

// checkFiles refuses to overwrite a file unless it holds an expired or revoked credential, or one on the roster.
func (r *Planner) checkFiles() error {
	if len(r.due) == 0 || r.Req.Checking {
		return nil
	}
	if err := r.Req.Out.Check(); err != nil {
		return err
	}
	ours := map[[2]string]bool{}
	for _, i := range r.Roster.Records() {
		ours[[2]string{i.Account, i.User}] = true
	}
	var refused []apply.Item
	var paths files.Paths
	for _, u := range r.due {
		if twins := paths.Claim(r.fileOf(u)); twins != nil {
			old, err := credentialIn(twins.Old)
			renamed := err == nil && ours[[2]string{old.Account, old.User}] // this run removes the old file
			if !renamed {
				refused = append(refused, r.Req.Out.Twin(u.Name, twins))
				continue
			}
		}
		i, err := credentialIn(r.fileOf(u))
		spent := i.Expires < r.Req.Now().Unix() || r.Accounts[i.Account].Revokes(i)
		if errors.Is(err, fs.ErrNotExist) || err == nil && (ours[[2]string{i.Account, i.User}] || spent) {
			continue
		}
		refused = append(refused, r.Req.Out.Occupied(u.Name))
	}
	r.Plan.Add(refused...)
	return nil
}

// PrepareOut creates the output directory if the run will write credentials.
func (r *Planner) PrepareOut() error {
	if len(r.due) == 0 {
		return nil
	}
	return r.Req.Out.Prepare()
}

// WriteFiles writes the credentials that Mint signed.
func (r *Planner) WriteFiles() error {
	if err := target.WriteFiles(r.Req.Context, r.files); err != nil {
		return err
	}
	r.Plan.Written = append(r.Plan.Written, r.written...)
	return nil
}

// RemoveEndedFiles removes the files that still contain a revoked credential.
func (r *Planner) RemoveEndedFiles() error {
	var errs []error
	for _, ended := range r.Roster.Ended {
		for _, extension := range []string{".creds", ".jwt"} {
			path := r.Req.Out.Path(ended.Name + extension)
			if i, err := credentialIn(path); err == nil && i.User == ended.User && i.Issuer == ended.Issuer && i.IssuedAt <= ended.IssuedAt {
				errs = append(errs, os.Remove(path))
			}
		}
	}
	return errors.Join(errs...)
}

// Holders implements target.Rollout.
func (r *Planner) Holders() map[string]apply.Credential {
	out := map[string]apply.Credential{}
	for _, u := range r.due {
		out[u.Name] = apply.Credential{}
	}
	for name, m := range r.Roster.Admitted() {
		out[name] = apply.Credential{Key: m.Newest().User}
	}
	for _, u := range r.Req.Policy.Users {
		if held := out[u.Name]; held.Key != "" {
			if text, err := target.ReadFile(r.fileOf(u)); err == nil && Digest(text) == r.Roster.Users[u.Name].Digest {
				out[u.Name] = apply.Credential{Key: held.Key, File: r.fileOf(u)}
			}
		}
	}
	return out
}
