package aepd

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"sync"
	"time"

	aeplogin "github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/rows"
)

// markOf derives a static token's mark, the id by which the event log refers to it. It reveals neither the token nor the token's hash.
func markOf(hash [sha256.Size]byte) string {
	sum := sha256.Sum256(append([]byte("cotalctl aep mark "), hash[:]...))
	return hex.EncodeToString(sum[:8])
}

// makers caches the permissions of each static token for one version of the logins file. Each is computed on first use.
type makers struct {
	mu     sync.Mutex
	of     *login.Rules
	byMark map[string]func() rules.Maker
}

type maker struct {
	*aeplogin.Rights
	needs []login.Need
	rows  *rows.Reader
}

func (m maker) HasRows(ctx context.Context) bool {
	_, err := m.rows.Check(ctx, m.needs, time.Now())
	return err == nil
}

// maker returns the permissions of the token with this mark, or nil if the current logins file lacks that token or refuses it.
func (i *Instance) maker(mark string) rules.Maker {
	i.makers.mu.Lock()
	if file := i.rules.Current(); file != i.makers.of {
		i.makers.of, i.makers.byMark = file, i.makersOf(file)
	}
	decide := i.makers.byMark[mark]
	i.makers.mu.Unlock()
	if decide == nil {
		return nil
	}
	return decide()
}

func (i *Instance) makersOf(file *login.Rules) map[string]func() rules.Maker {
	byMark := map[string]func() rules.Maker{}
	for _, issuer := range file.Issuers {
		for _, b := range issuer.Bearers {
			byMark[markOf(b.SHA256)] = sync.OnceValue(func() rules.Maker {
				g, err := DryRun(file, b.Identity(issuer.Name), time.Now())
				if err != nil {
					return nil
				}
				return maker{aeplogin.RightsOf(g.Set.JWT()), g.Needs, i.rows}
			})
		}
	}
	return byMark
}
