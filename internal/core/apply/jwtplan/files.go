package jwtplan

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/cotalctl/cotalctl/internal/base/files"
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

// checkFiles refuses to overwrite a file unless it holds an expired credential, or one on the roster (the list of what apply issued).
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
		if errors.Is(err, fs.ErrNotExist) || err == nil && (ours[[2]string{i.Account, i.User}] || i.Expires < r.Req.Now().Unix()) {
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
