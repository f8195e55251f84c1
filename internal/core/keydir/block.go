package keydir

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// blockedTag marks an account JWT that blocks all connections (see [Dir.Shut]). Only servers have that JWT; the directory keeps the usual JWT.
const blockedTag = "cotalctl:shut"

// BlocksConnections reports whether an account JWT blocks all connections because [Dir.Shut] made it.
func BlocksConnections(token string) bool {
	c, err := jwt.DecodeAccountClaims(token)
	return err == nil && c.Tags.Contains(blockedTag)
}

// ErrBlocked is an [ErrSuperseded]: another copy of the directory has blocked an account, and only that copy may open it again.
var ErrBlocked = fmt.Errorf("%w: another copy of it has begun to move or restore the space", ErrSuperseded)

// checkNotBlocked fails if the servers' newest JWT of an account blocks it, although this directory is not moving or restoring the space. A
// directory opens its accounts before it ends a move or restore, so that JWT is another copy's.
func (d *Dir) checkNotBlocked(a *Account, serverJWTs []string) error {
	isUnknownBlock := func(token string) bool { return a.isUnmerged(token) && BlocksConnections(token) }
	if !slices.ContainsFunc(serverJWTs, isUnknownBlock) {
		return nil
	}
	signed := d.Signed(a.Public, serverJWTs)
	if len(signed) == 0 || !isUnknownBlock(slices.MaxFunc(signed, oldestFirst)) { // a server may have missed the JWT that opened the account
		return nil
	}
	if info, err := d.Space(a.Space); err != nil || info.Away != "" {
		return nil // the space is migrating here, or is not restored yet
	}
	return exit.Refused(fmt.Errorf("%w, and has blocked account %s on the servers", ErrBlocked, a.Name),
		"use the directory that has the space now; if that is lost, cotalctl provision space "+a.Space+
			" --adopt with the same --dir and --server opens the space on these servers again")
}

// lastIssued returns the latest issue time among account JWTs.
func lastIssued(tokens ...string) (issued int64) {
	for _, token := range tokens {
		if c, err := jwt.DecodeAccountClaims(token); err == nil {
			issued = max(issued, c.IssuedAt)
		}
	}
	return issued
}

// Passage lists the exports and imports through which cotalctl reaches the streams of an account whose connections are blocked.
type Passage struct {
	Services []string // subjects of the service exports
	Out, In  string   // subjects of the stream export and the stream import

	Disk, Memory int64 // bytes of storage for the streams that the restore account sends through In
}

// makeRoom raises an account's limits, which its backup may exceed if they were lowered or a cluster let the account overshoot. Storage stays
// finite: a single server always accepts that a limit is lowered again, but may ignore a limit that replaces "unlimited".
func (p Passage) makeRoom(l *jwt.JetStreamLimits) {
	if l.DiskStorage == 0 && l.MemoryStorage == 0 { // no JetStream, or limits by tier
		return
	}
	l.Streams, l.Consumer = jwt.NoLimit, max(l.Consumer, MaxConsumers)
	if l.DiskStorage >= 0 {
		l.DiskStorage = max(l.DiskStorage, p.Disk)
	}
	if l.MemoryStorage >= 0 {
		l.MemoryStorage = max(l.MemoryStorage, p.Memory)
	}
}

// Shut returns an account JWT that blocks all connections and is newer than serverJWTs. The account's users stay valid, so their clients keep
// retrying. The exports and imports in p replace all others, and need an activation token. If restoreAccount is not nil, the account also imports
// p.In from it, and its JetStream limits are raised for the restore.
func (d *Dir) Shut(token string, serverJWTs []string, p Passage, restoreAccount nkeys.KeyPair, now time.Time) (string, error) {
	c, err := jwt.DecodeAccountClaims(token)
	if err != nil {
		return "", err
	}
	c.Tags.Add(blockedTag)
	c.Limits.Conn, c.Limits.LeafNodeConn = 0, 0
	c.Limits.Exports, c.Limits.WildcardExports = jwt.NoLimit, true // the account's own limits must not forbid the exports of p
	c.Imports, c.Mappings, c.Authorization = nil, nil, jwt.ExternalAuthorization{}
	c.Exports = jwt.Exports{{Subject: jwt.Subject(p.Out), Type: jwt.Stream, TokenReq: true}}
	for _, subject := range p.Services {
		c.Exports.Add(&jwt.Export{Subject: jwt.Subject(subject), Type: jwt.Service, TokenReq: true, ResponseThreshold: time.Hour})
	}
	if restoreAccount != nil {
		in := &jwt.Import{Subject: jwt.Subject(p.In), Type: jwt.Stream}
		in.Account, _ = restoreAccount.PublicKey()
		const issuerAccount = "" // not needed, because the exporter's identity key signs
		if in.Token, err = SignActivation(restoreAccount, issuerAccount, c.Subject, in.Subject, in.Type, now); err != nil {
			return "", err
		}
		c.Limits.Imports, c.Imports = jwt.NoLimit, jwt.Imports{in}
		p.makeRoom(&c.Limits.JetStreamLimits)
	}
	return d.signAccount(c, d.nextDate(now, token, serverJWTs))
}

func (d *Dir) signAccount(c *jwt.AccountClaims, at Date) (string, error) {
	c.Type, c.Version = jwt.AccountClaim, claimsVersion
	if err := validClaims(c); err != nil {
		return "", err
	}
	text, err := unsigned(c, &c.ClaimsData, d.SignerKey(), at)
	if err != nil {
		return "", err
	}
	return d.sealAsOperator(text)
}

// Visitor creates a restore account: a temporary account that imports what the blocked account a exports, with the services under prefix. The new
// account is not stored, and expires at until. The returned key signs its users, and the caller wipes the key.
func (d *Dir) Visitor(a *Account, p Passage, prefix string, now, until time.Time, rand io.Reader) (nkeys.KeyPair, string, error) {
	key, public, err := newKey(nkeys.PrefixByteAccount, rand)
	if err != nil {
		return nil, "", err
	}
	c := jwt.NewAccountClaims(public)
	c.Name, c.Expires = a.Name+" (transfer)", until.Unix()
	harden(c)
	c.Exports.Add(&jwt.Export{Subject: jwt.Subject(p.In), Type: jwt.Stream, TokenReq: true})
	c.Imports.Add(&jwt.Import{Subject: jwt.Subject(p.Out), Type: jwt.Stream})
	for _, subject := range p.Services {
		c.Imports.Add(&jwt.Import{Subject: jwt.Subject(subject), LocalSubject: jwt.RenamingSubject(prefix + subject), Type: jwt.Service})
	}
	for _, in := range c.Imports {
		var failed error
		in.Account = a.Public
		in.Token, failed = d.Activation(a.Space, a.Account, public, in.Subject, in.Type, now)
		err = errors.Join(err, failed)
	}
	var token string
	if err == nil {
		token, err = d.signAccount(c, Date{Time: now})
	}
	if err != nil {
		key.Wipe()
		return nil, "", err
	}
	return key, token, nil
}

// Reopen returns the JWT that allows connections again. If a server's JWT, such as the blocking JWT, is not older, it signs the account
// anew and stores it.
func (d *Dir) Reopen(a *Account, serverJWTs []string, now time.Time) (string, error) {
	last := int64(0)
	for _, token := range serverJWTs {
		if token != a.JWT {
			last = max(last, lastIssued(token))
		}
	}
	if last < a.Claims.IssuedAt && !NeedsDate(d, a.JWT, serverJWTs) {
		return a.JWT, nil
	}
	return Outdate(d, a, serverJWTs, now)
}

// Redate is [Outdate] for an account that no server has.
func (d *Dir) Redate(a *Account, now time.Time) (string, error) { return Outdate(d, a, nil, now) }

// Outdate signs an account's unchanged claims again with the date that replaces the servers' JWTs, and stores the result.
func Outdate(d *Dir, a *Account, serverJWTs []string, now time.Time) (string, error) {
	token, err := d.signAgain(a.JWT, d.nextDate(now, a.JWT, serverJWTs))
	if err == nil {
		err = d.writeMerged(a, a.nextState(nil))
	}
	if err == nil {
		_, err = d.write(accountRel(a.Space, a.Account), []byte(token))
	}
	return token, err
}

// signAgain signs an account's claims with this operator. Unknown claims are preserved.
func (d *Dir) signAgain(token string, at Date) (string, error) {
	all, err := tokenEntries(token)
	if err != nil {
		return "", err
	}
	return d.signEntries(all.revised(revisionOf(token)), at)
}
