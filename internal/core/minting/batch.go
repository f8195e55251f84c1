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

// Batch writes many credential files of one space. If a run is killed and repeated, no credential is minted twice.
type Batch struct {
	opened  *run
	records func() (map[recordKey]bool, error) // the unexpired credentials on record; read once
}

type recordKey struct {
	user    string
	expires int64
}

// OpenBatch opens a space for minting.
func OpenBatch(parent *space.Batch, dir, name string) (*Batch, error) {
	m, err := openRun(parent.ForSpace(), keydir.Open, dir, name)
	if err != nil {
		return nil, err
	}
	m.deferRecord = true
	return &Batch{opened: m, records: sync.OnceValues(func() (map[recordKey]bool, error) {
		all, err := m.dir.Issued(m.record.Space, m.env.Now())
		out := map[recordKey]bool{}
		for _, i := range all {
			out[recordKey{i.User, i.Expires}] = true
		}
		return out, err
	})}, nil
}

// Contract returns the space's contract.
func (b *Batch) Contract() *contract.Contract { return b.opened.contract }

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

// Mint signs the credential for r.Out. The caller must not hand it out before [Batch.Commit]. If the file already has an equal credential that is
// recorded and needs no renewal, Mint returns the existing credential with Kept set.
func (b *Batch) Mint(r Request) (*Minted, error) {
	m := *b.opened
	if existing := credential.ClaimsIn(r.Out); existing != nil {
		m.replaces = true
		if kept, err := b.keepIfCurrent(r, existing); kept != nil || err != nil {
			return kept, err
		}
	}
	if resumed := b.mintWithStagedKey(m, r); resumed != nil {
		return resumed, nil
	}
	return m.mint(r)
}

// mintWithStagedKey mints for the user key that a killed run staged for r.Out, because that run may have recorded the key. It returns nil if there
// is no such key, if r names its own key file, or if the key is revoked or cannot be used.
func (b *Batch) mintWithStagedKey(m run, r Request) *Minted {
	stagedFile, ok := files.Leftover(r.Out)
	if !ok || r.KeyFile != "" {
		return nil
	}
	m.seed, m.key, _ = credential.ReadUserKey(stagedFile)
	if m.key == "" {
		return nil
	}
	m.resumed = true
	if out, err := m.mint(r); err == nil && b.isUnrevoked(m.key) {
		return out
	}
	return nil
}

func (b *Batch) isUnrevoked(user string) bool {
	accounts, err := b.opened.accounts()
	for _, acc := range accounts {
		if _, revoked := acc.RevokedByKey(user); revoked {
			return false
		}
	}
	return err == nil
}

// keepIfCurrent returns the file's credential if it is on record, has enough time left, and grants what r asks for. To compare, it signs r again with
// the same user key. It returns nil if the file needs a new credential, and a [RevokedError] if the user's own key was revoked.
func (b *Batch) keepIfCurrent(r Request, existing *jwt.UserClaims) (*Minted, error) {
	accounts, err := b.opened.accounts()
	if err != nil {
		return nil, err
	}
	if acc := accounts[existing.IssuerAccount]; acc != nil {
		if at, revoked := acc.RevokedByKey(existing.Subject); revoked && at >= existing.IssuedAt {
			return nil, Revoked(r.Out, existing.Subject)
		} else if acc.Claims.IsClaimRevoked(existing) { // revoked by "*", after which every user needs a new credential
			return nil, nil
		}
	}
	if existing.Expires == 0 { // the record has an expiry time even if the JWT never expires
		existing.Expires = existing.IssuedAt + int64(contract.Forever/time.Second)
	}
	records, err := b.records()
	if err != nil {
		return nil, err
	}
	onRecord := records[recordKey{existing.Subject, existing.Expires}]
	if !onRecord || !hasTimeLeft(existing, b.opened.env.Now()) {
		return nil, nil
	}
	if r.KeyFile == "" {
		r.User = existing.Subject
	}
	fresh, err := b.opened.mint(r)
	if err != nil || !sameGrant(existing, fresh.claims) {
		return nil, err
	}
	fresh.Kept, fresh.Text = true, nil
	fresh.Credential = &mint.Credential{PublicKey: existing.Subject, IssuedAt: existing.IssuedAt, Expires: existing.Expires}
	return fresh, nil
}

// hasTimeLeft reports whether at least a third of the lifetime is left. apply uses the same rule for listed users.
func hasTimeLeft(c *jwt.UserClaims, now time.Time) bool {
	return 3*(c.Expires-now.Unix()) >= c.Expires-c.IssuedAt
}

// sameGrant reports whether two credentials have the same user, signing key, lifetime and permissions.
func sameGrant(existing, fresh *jwt.UserClaims) bool {
	sameUser := existing.Subject == fresh.Subject && existing.Name == fresh.Name
	neitherExpires := fresh.Expires == 0 && mint.Unlimited(existing.IssuedAt, existing.Expires)
	sameLifetime := neitherExpires || existing.Expires-existing.IssuedAt == fresh.Expires-fresh.IssuedAt
	return sameUser && existing.Issuer == fresh.Issuer && sameLifetime && reflect.DeepEqual(existing.User, fresh.User)
}

// Current reports whether a credential minted elsewhere needs no renewal. That is so if the current key signed it, it is not revoked, a third of its
// lifetime is left, and its lifetime equals ttl. A ttl of 0 matches every lifetime.
func (b *Batch) Current(c *jwt.UserClaims, ttl time.Duration) (bool, error) {
	accounts, err := b.opened.accounts()
	acc := accounts[c.IssuerAccount]
	valid := acc != nil && acc.Signing == c.Issuer && !acc.Claims.IsClaimRevoked(c)
	sameLifetime := ttl == 0 || c.Expires-c.IssuedAt == int64(ttl/time.Second)
	return valid && hasTimeLeft(c, b.opened.env.Now()) && sameLifetime, err
}

// Commit writes the files of the credentials, none of which may be Kept, and returns an error or nil for each. It first stages each seed in a
// temporary file, then records all credentials, and then writes the files. After a kill, the next run reuses the staged seeds.
func (b *Batch) Commit(all []*Minted) []error {
	errs := make([]error, len(all))
	var staged []*Minted
	var list []files.File
	for i, m := range all {
		if errs[i] = m.stage(); errs[i] == nil {
			staged = append(staged, m)
			list = append(list, files.File{Path: m.from.Out, Data: m.Text, Staged: true})
		}
	}
	recordErr := b.record(staged)
	written := slices.Repeat([]error{recordErr}, len(list)) // one result for each staged credential
	if len(list) > 0 && recordErr == nil {
		written = files.ReplaceAll(list)
	}
	for i := range errs { // give the staged credentials their results, in order
		if errs[i] == nil {
			errs[i], written = written[0], written[1:]
		}
	}
	return errs
}

// stage saves the user's seed in a temporary file next to the credential's file, where the next run finds it after a kill.
func (m *Minted) stage() error {
	switch {
	case m.from.resumed: // the seed is staged already
		return nil
	case m.from.KeyFile != "": // the next run reads the seed from KeyFile again
		return files.Stage(m.from.Out, nil)
	}
	_, seed, _ := bytes.Cut(m.Text, []byte("END NATS USER JWT------\n"))
	return files.Stage(m.from.Out, seed)
}

// record records the credentials. For a key that a killed run had staged, it drops the record of that run, whose credential was never handed out.
func (b *Batch) record(all []*Minted) error {
	if len(all) == 0 {
		return nil
	}
	var resumed []keydir.Issued
	for _, m := range all {
		if m.from.resumed {
			resumed = append(resumed, m.record)
		}
	}
	if err := b.opened.recordAll(all...); err != nil || len(resumed) == 0 {
		return err
	}
	return b.opened.dir.DropEarlier(b.opened.record.Space, resumed)
}
