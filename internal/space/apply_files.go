package space

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/apply"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// writers is how many credentials are written at once. Each mostly waits for the disk.
const writers = 32

// fileOf is where a listed user's credential goes. Who keeps the seed gets only the JWT.
func (r *Rollout) fileOf(u contract.User) string {
	if u.Key != "" {
		return filepath.Join(r.out, u.Name+".jwt")
	}
	return filepath.Join(r.out, u.Name+".creds")
}

func digest(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

// readCredential follows no link and waits for no pipe.
func readCredential(path string) ([]byte, error) {
	if info, err := os.Lstat(path); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	return source.ReadFile(path)
}

func credentialIn(path string) (trust.Issued, error) {
	if _, err := readCredential(path); err != nil {
		return trust.Issued{}, err
	}
	return Credential(path)
}

// checkFiles refuses to replace a file that holds anything but a credential on the roster, or an expired one.
func (r *Rollout) checkFiles() error {
	if len(r.due) == 0 {
		return nil
	}
	if _, err := os.ReadDir(r.out); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return exit.Failed(err, "name a directory for the credentials with --out")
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
		refused = append(refused, apply.Item{Mark: apply.Look, Kind: apply.KindUser, Name: u.Name, Effect: apply.Refused,
			Text: "refused: the file in " + r.out + " was not written for this policy; move it away, or use --out"})
	}
	r.Plan.Add(refused...)
	return nil
}

// prepareOut makes the directory for the credentials, and proves that it takes a file before an old credential is revoked.
func (r *Rollout) prepareOut() error {
	if len(r.due) == 0 {
		return nil
	}
	const ignored = "*.creds\n.*.tmp\n"
	probe, keep := filepath.Join(r.out, ".probe.tmp"), false
	if _, err := os.Stat(r.out); errors.Is(err, fs.ErrNotExist) {
		probe, keep = filepath.Join(r.out, ".gitignore"), true
	}
	if err := os.MkdirAll(r.out, 0o700); err != nil {
		return err
	}
	if err := trust.ReplaceFile(probe, []byte(ignored)); err != nil || keep {
		return err
	}
	return os.Remove(probe)
}

func (r *Rollout) writeFiles(files map[string][]byte) error {
	group, ctx := errgroup.WithContext(r.s.env.Context)
	group.SetLimit(writers)
	for _, path := range contract.SortedKeys(files) {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return trust.ReplaceFile(path, files[path])
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	r.Plan.Written = append(r.Plan.Written, r.written...)
	return nil
}

// removeEndedFiles removes the files that still hold an ended credential.
func (r *Rollout) removeEndedFiles() error {
	var errs []error
	for _, ended := range r.roster.Ended {
		for _, extension := range []string{".creds", ".jwt"} {
			path := filepath.Join(r.out, ended.Name+extension)
			if i, err := credentialIn(path); err == nil && i.User == ended.User && i.Issuer == ended.Issuer && i.IssuedAt <= ended.IssuedAt {
				errs = append(errs, os.Remove(path))
			}
		}
	}
	return errors.Join(errs...)
}
