package space

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/apply/target"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// fileOf is where a listed user's credential goes. Who keeps the seed gets only the JWT.
func (r *Rollout) fileOf(u contract.User) string {
	if u.Key != "" {
		return r.req.Out.Path(u.Name + ".jwt")
	}
	return r.req.Out.Path(u.Name + ".creds")
}

func digest(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

func credentialIn(path string) (trust.Issued, error) {
	if _, err := target.ReadFile(path); err != nil {
		return trust.Issued{}, err
	}
	return Credential(path)
}

// checkFiles refuses to replace a file that holds anything but a credential on the roster, or an expired one.
func (r *Rollout) checkFiles() error {
	if len(r.due) == 0 {
		return nil
	}
	if err := r.req.Out.Check(); err != nil {
		return err
	}
	ours := map[[2]string]bool{}
	for _, i := range r.roster.Records() {
		ours[[2]string{i.Account, i.User}] = true
	}
	var refused []apply.Item
	for _, u := range r.due {
		i, err := credentialIn(r.fileOf(u))
		if errors.Is(err, fs.ErrNotExist) || err == nil && (ours[[2]string{i.Account, i.User}] || i.Expires < r.s.env.Now().Unix()) {
			continue
		}
		refused = append(refused, r.req.Out.Occupied(u.Name))
	}
	r.plan.Add(refused...)
	return nil
}

func (r *Rollout) prepareOut() error {
	if len(r.due) == 0 {
		return nil
	}
	return r.req.Out.Prepare()
}

func (r *Rollout) writeFiles(files map[string][]byte) error {
	if err := target.WriteFiles(r.req.Context, files); err != nil {
		return err
	}
	r.plan.Written = append(r.plan.Written, r.written...)
	return nil
}

// removeEndedFiles removes the files that still hold an ended credential.
func (r *Rollout) removeEndedFiles() error {
	var errs []error
	for _, ended := range r.roster.Ended {
		for _, extension := range []string{".creds", ".jwt"} {
			path := r.req.Out.Path(ended.Name + extension)
			if i, err := credentialIn(path); err == nil && i.User == ended.User && i.Issuer == ended.Issuer && i.IssuedAt <= ended.IssuedAt {
				errs = append(errs, os.Remove(path))
			}
		}
	}
	return errors.Join(errs...)
}
