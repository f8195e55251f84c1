package minting

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Batch writes many credential files of one space. Repeating a killed run mints no credential twice.
type Batch struct {
	opened  *run
	records func() (map[issuedAt]bool, error)
}

type issuedAt struct {
	user    string
	expires int64
}

// OpenBatch opens a space for minting.
func OpenBatch(b *space.Batch, dir, space string) (*Batch, error) {
	m, err := openMinting(b.ForSpace(), keydir.Open, dir, space)
	if err != nil {
		return nil, err
	}
	m.later = true
	return &Batch{opened: m, records: sync.OnceValues(func() (map[issuedAt]bool, error) {
		all, err := m.dir.Issued(m.record.Space, m.env.Now())
		out := map[issuedAt]bool{}
		for _, i := range all {
			out[issuedAt{i.User, i.Expires}] = true
		}
		return out, err
	})}, nil
}

// Contract returns the space's contract.
func (g *Batch) Contract() *contract.Contract { return g.opened.contract }

func (m *run) accountsByKey() (map[string]*keydir.Account, error) {
	byName, err := m.loaded().AccountsByName()
	byKey := map[string]*keydir.Account{}
	for _, acc := range byName {
		byKey[acc.Public] = acc
	}
	return byKey, err
}

// RevokedError reports a file with a revoked credential. A batch does not replace the file, because that would admit its user again.
type RevokedError struct{ File, User string }

func (e *RevokedError) Error() string {
	return fmt.Sprintf("%s holds the credential of user %s, which is revoked", show.Path(e.File), e.User)
}

// Revoked returns a RevokedError with its hint and exit code.
func Revoked(file, user string) error {
	return exit.Refused(&RevokedError{file, user}, "remove the line; to admit the user again, delete the file")
}

// Mint signs the credential for r.Out. It must not be handed out before Commit. If the file already has an equal credential that is current
// and recorded, Mint returns that one with Kept set.
func (g *Batch) Mint(r Request) (*Minted, error) {
	m := *g.opened
	if held := credential.ClaimsIn(r.Out); held != nil {
		m.replaces = true
		if kept, err := g.keep(r, held); kept != nil || err != nil {
			return kept, err
		}
	}
	if left, ok := files.Leftover(r.Out); ok && r.KeyFile == "" { // a killed run may have recorded this key
		m := m
		if m.seed, m.key, _ = credential.ReadUserKey(left); m.key != "" {
			m.resumed = true
			if out, err := m.mint(r); err == nil && g.unrevoked(m.key) {
				return out, nil
			}
		}
	}
	return m.mint(r)
}

func (g *Batch) unrevoked(user string) bool {
	accounts, err := g.opened.accounts()
	for _, acc := range accounts {
		if _, revoked := acc.RevokedByKey(user); revoked {
			return false
		}
	}
	return err == nil
}

// keep returns the file's credential if it still satisfies r, or nil. It signs r with the file's key and compares the two.
func (g *Batch) keep(r Request, held *jwt.UserClaims) (*Minted, error) {
	accounts, err := g.opened.accounts()
	if err != nil {
		return nil, err
	}
	if acc := accounts[held.IssuerAccount]; acc != nil {
		if at, revoked := acc.RevokedByKey(held.Subject); revoked && at >= held.IssuedAt {
			return nil, Revoked(r.Out, held.Subject)
		} else if acc.Claims.IsClaimRevoked(held) { // revoked by "*", after which every user needs a new credential
			return nil, nil
		}
	}
	if held.Expires == 0 { // the record has a time
		held.Expires = held.IssuedAt + int64(contract.Forever/time.Second)
	}
	records, err := g.records()
	if err != nil || !records[issuedAt{held.Subject, held.Expires}] || !lasts(held, g.opened.env.Now()) {
		return nil, err
	}
	if r.KeyFile == "" {
		r.User = held.Subject
	}
	again, err := g.opened.mint(r)
	if err != nil || !sameGrant(held, again.claims) {
		return nil, err
	}
	again.Kept, again.Text = true, nil
	again.Credential = &mint.Credential{PublicKey: held.Subject, IssuedAt: held.IssuedAt, Expires: held.Expires}
	return again, nil
}

// lasts reports whether at least a third of the lifetime is left. apply uses the same rule for listed users.
func lasts(c *jwt.UserClaims, now time.Time) bool {
	return 3*(c.Expires-now.Unix()) >= c.Expires-c.IssuedAt
}

func sameGrant(a, b *jwt.UserClaims) bool {
	return a.Subject == b.Subject && a.Issuer == b.Issuer && a.Name == b.Name &&
		(a.Expires-a.IssuedAt == b.Expires-b.IssuedAt || b.Expires == 0 && mint.Unlimited(a.IssuedAt, a.Expires)) &&
		reflect.DeepEqual(a.User, b.User)
}

// Current reports whether a credential minted elsewhere needs no renewal: the current key signed it, it is not revoked, a third of its
// lifetime is left, and its lifetime is ttl unless ttl is 0.
func (g *Batch) Current(c *jwt.UserClaims, ttl time.Duration) (bool, error) {
	accounts, err := g.opened.accounts()
	acc := accounts[c.IssuerAccount]
	return acc != nil && acc.Signing == c.Issuer && !acc.Claims.IsClaimRevoked(c) && lasts(c, g.opened.env.Now()) &&
		(ttl == 0 || c.Expires-c.IssuedAt == int64(ttl/time.Second)), err
}

// Commit writes the files of credentials that are not Kept, and returns an error for each. It stages each seed in a temporary file, records
// all credentials, and then writes the files. A run after a kill reuses the staged seeds.
func (g *Batch) Commit(all []*Minted) []error {
	errs := make([]error, len(all))
	var staged []*Minted
	var list []files.File
	for i, m := range all {
		if errs[i] = m.stage(); errs[i] == nil {
			staged, list = append(staged, m), append(list, files.File{Path: m.from.Out, Data: m.Text, Staged: true})
		}
	}
	written := slices.Repeat([]error{g.record(staged)}, len(list))
	if len(list) > 0 && written[0] == nil {
		written = files.ReplaceAll(list)
	}
	for i := range errs {
		if errs[i] == nil {
			errs[i], written = written[0], written[1:]
		}
	}
	return errs
}

func (m *Minted) stage() error {
	switch {
	case m.from.resumed:
		return nil
	case m.from.KeyFile != "": // the next run reads the seed from KeyFile again
		return files.Stage(m.from.Out, nil)
	}
	_, seed, _ := bytes.Cut(m.Text, []byte("END NATS USER JWT------\n"))
	return files.Stage(m.from.Out, seed)
}

func (g *Batch) record(all []*Minted) error {
	if len(all) == 0 {
		return nil
	}
	var resumed []keydir.Issued
	for _, m := range all {
		if m.from.resumed {
			resumed = append(resumed, m.record)
		}
	}
	if err := g.opened.putOnRecord(all...); err != nil || len(resumed) == 0 {
		return err
	}
	return g.opened.dir.DropEarlier(g.opened.record.Space, resumed)
}
