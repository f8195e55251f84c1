package revoke

import (
	"fmt"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Overprivileged plans to revoke the space's outdated credentials. A later credential of the same key stays valid.
func Overprivileged(s *space.Space) (*space.Change, error) {
	all, err := minted.OverprivilegedIn(s.Dir, s.Name, s.Env.Now())
	if err != nil {
		return nil, err
	}
	space.WarnChanged(s.Env, s.Recorded, s.Version)
	denial := keydir.RevocationSet{Users: map[string]jwt.RevocationList{}, Exact: true}
	for _, o := range all {
		if denial.Users[o.Account] == nil {
			denial.Users[o.Account] = jwt.RevocationList{}
		}
		denial.Users[o.Account].Revoke(o.User, time.Unix(o.IssuedAt, 0))
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: %s needs a new credential\n", o.Name)
	}
	return changeOf(s, denial)
}
