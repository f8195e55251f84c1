package accounts

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// RefreshCopies updates the account JWTs that nsc pull has copied into an operator's folder, so that the next nsc push undoes nothing. A copy
// is replaced by the directory's JWT. But a copy with changes that the directory has not merged keeps them, and gets only the revocations and
// key removals. RefreshCopies returns the names of the accounts with such a copy, unless the servers had that copy at the last read.
func (w *Writer) RefreshCopies(ctx context.Context, store string) (edited []string, err error) {
	unlock, err := keydir.AwaitPushes(ctx, w.Dir, w.Wait)
	if err != nil {
		return nil, err
	}
	defer unlock()
	all, err := w.InOrder()
	if err != nil {
		return nil, err
	}
	for _, a := range all {
		path := filepath.Join(store, "accounts", a.Name, a.Name+".jwt")
		text, err := source.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return edited, err
		}
		copied := strings.TrimSpace(string(text))
		if claims, err := jwt.DecodeAccountClaims(copied); err != nil || claims.Subject != a.Public {
			continue
		}
		base := a.JWT
		if a.HasNews([]string{copied}) { // another program has changed the copy
			if len(w.Dir.Signed(a.Public, []string{copied})) == 0 {
				return edited, fmt.Errorf("its copy of account %s is signed with a key that the directory does not know", a.Name)
			}
			base = copied
			if unpushed := !slices.Contains(w.lastRead(a.Public), copied); unpushed {
				edited = append(edited, a.Name)
			}
		}
		next, err := w.Dir.DenyOnly(a, []string{base}, w.revocationSet.Users[a.Public], w.revocationSet.Signers[a.Public], w.Now())
		if err == nil && next != copied {
			err = files.Replace(path, []byte(next))
		}
		if err != nil {
			return edited, err
		}
	}
	return edited, nil
}
