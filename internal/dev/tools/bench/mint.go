package main

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// Sizes of a measurement.
const (
	mintBlock  = 25  // operations that are timed together: about a millisecond
	mintWarm   = 20  // warm-up rounds; fewer in a very short run
	mintRounds = 5   // minimum number of rounds
	allocOps   = 200 // operations over which allocations are counted
)

// mintFigures are the samples of all ways to make a credential, or a part of one.
type mintFigures struct {
	bare, mint, prepared, plain, compile, whole sample
	bareScoped, scoped, plainScoped             sample // the same holder with a scoped signing key, over its own bytes
	jwtBytes, scopedBytes                       int
}

// minter holds the state that the ways share: the signing key in two forms, and a compiled set.
type minter struct {
	subject  *subject
	issuer   *mint.Issuer
	pair     nkeys.KeyPair // the signing key, as jwt/v2 takes it
	compiled compiled
	prepared *mint.Prepared
	perms    jwt.Permissions
	bareKey  ed25519.PrivateKey
	message  []byte // the bytes that the credential's signature covers
	size     int

	scopedSet     compiled // the template, and the holder's tags
	scopedMessage []byte
	scopedSize    int
}

func newMinter(s *subject) (_ *minter, err error) {
	m := &minter{subject: s}
	if m.issuer, m.pair, err = newIssuer(); err != nil {
		return nil, err
	}
	if m.compiled, err = s.compile(""); err != nil {
		return nil, err
	}
	if m.prepared, err = mint.Prepare(m.compiled.set); err != nil {
		return nil, err
	}
	m.perms = m.compiled.set.JWT()
	if m.scopedSet, err = s.template(); err != nil {
		return nil, err
	}
	return m, m.measureToken()
}

// measureToken mints one credential of each form, so that the baseline signs the same bytes.
func (m *minter) measureToken() error {
	seed := newSeed()
	c, err := m.issuer.Mint(m.subject.request(m.compiled, seed))
	if err != nil {
		return err
	}
	m.size, m.message = len(c.JWT), signed(c)
	if c, err = m.issuer.Mint(m.scopedRequest(seed)); err != nil {
		return err
	}
	m.scopedSize, m.scopedMessage = len(c.JWT), signed(c)
	_, m.bareKey, err = ed25519.GenerateKey(nil)
	return err
}

// signed are the bytes of a credential that its signature covers.
func signed(c *mint.Credential) []byte { return []byte(c.JWT[:strings.LastIndexByte(c.JWT, '.')]) }

func (m *minter) scopedRequest(seed []byte) mint.Request {
	r := m.subject.request(m.scopedSet, seed)
	r.Scoped, r.Name = true, ""
	return r
}

// mintScoped makes a credential that carries tags alone.
func (m *minter) mintScoped() error {
	_, err := m.issuer.Mint(m.scopedRequest(newSeed()))
	return err
}

// bare is the baseline: the standard library's key generation and one signature.
func (m *minter) bare() error { return m.bareOver(m.message) }

func (m *minter) bareScoped() error { return m.bareOver(m.scopedMessage) }

func (m *minter) bareOver(message []byte) error {
	if _, _, err := ed25519.GenerateKey(nil); err != nil {
		return err
	}
	if len(ed25519.Sign(m.bareKey, message)) != ed25519.SignatureSize {
		return errors.New("no signature")
	}
	return nil
}

// mint makes a credential from a compiled set and 32 random bytes.
func (m *minter) mint() error { return m.mintFrom(m.compiled, nil) }

// mintPrepared is like mint, for a set that is already encoded.
func (m *minter) mintPrepared() error { return m.mintFrom(m.compiled, m.prepared) }

func (m *minter) mintFrom(c compiled, p *mint.Prepared) error {
	seed := newSeed()
	r := m.subject.request(c, seed)
	if p != nil {
		r.Set, r.Prepared = nil, p
	}
	_, err := m.issuer.Mint(r)
	return err
}

// plain makes the same credential with jwt/v2 and nkeys alone, from permissions in jwt/v2's own form.
func (m *minter) plain() error {
	return m.plainWith(func(c *jwt.UserClaims) {
		c.Name, c.Permissions = m.subject.profile.Name, m.perms
		c.Tags = append(c.Tags, m.compiled.tags...)
		c.AllowedConnectionTypes = jwt.StringList{jwt.ConnectionTypeStandard, jwt.ConnectionTypeWebsocket}
	})
}

func (m *minter) plainScoped() error {
	return m.plainWith(func(c *jwt.UserClaims) {
		c.SetScoped(true)
		c.Tags = append(c.Tags, m.scopedSet.tags...)
	})
}

func (m *minter) plainWith(edit func(*jwt.UserClaims)) error {
	user, err := nkeys.CreateUser()
	if err != nil {
		return err
	}
	public, err := user.PublicKey()
	if err != nil {
		return err
	}
	c := jwt.NewUserClaims(public)
	c.IssuerAccount = m.issuer.Account()
	c.Expires = time.Now().Add(m.subject.profile.Lifetime.Default).Unix()
	edit(c)
	_, err = c.Encode(m.pair)
	return err
}

// compile is NewScope and Compile, from parameters to a permission set.
func (m *minter) compile() error {
	scope, err := m.subject.scope("")
	if err != nil {
		return err
	}
	_, err = compile.Compile(scope, "")
	return err
}

// whole does the work of the mint command without file I/O: new key, compile, mint and .creds text.
func (m *minter) whole() error {
	seed := newSeed()
	public, err := publicUser(seed)
	if err != nil {
		return err
	}
	c, err := m.subject.compile(public)
	if err != nil {
		return err
	}
	cred, err := m.issuer.Mint(m.subject.request(c, seed))
	if err != nil {
		return err
	}
	_, err = cred.Creds()
	return err
}

// measureMint measures all ways in alternation for d.
func measureMint(s *subject, d time.Duration) (mintFigures, error) {
	m, err := newMinter(s)
	if err != nil {
		return mintFigures{}, err
	}
	ways := []way{
		{name: "bare Ed25519: GenerateKey and one Sign", op: m.bare},
		{name: "mint of a compiled set", op: m.mint},
		{name: "mint of a prepared set", op: m.mintPrepared},
		{name: "plain jwt/v2: CreateUser and Encode", op: m.plain},
		{name: "compile: NewScope and Compile", op: m.compile},
		{name: "key, compile, mint, `.creds` text", op: m.whole},
		{name: "bare Ed25519: GenerateKey and one Sign", op: m.bareScoped},
		{name: "mint of a scoped user", op: m.mintScoped},
		{name: "plain jwt/v2: CreateUser and Encode", op: m.plainScoped},
	}
	samples, err := alternate(ways, mintBlock, min(mintWarm, int(d.Milliseconds())), func(round int, elapsed time.Duration) bool {
		return round < mintRounds || elapsed < d
	})
	if err != nil {
		return mintFigures{}, err
	}
	for i, w := range ways {
		if samples[i].allocs, err = w.countAllocs(allocOps); err != nil {
			return mintFigures{}, err
		}
	}
	return mintFigures{bare: samples[0], mint: samples[1], prepared: samples[2], plain: samples[3], compile: samples[4], whole: samples[5],
		bareScoped: samples[6], scoped: samples[7], plainScoped: samples[8], jwtBytes: m.size, scopedBytes: m.scopedSize}, nil
}

func (f figures) mintTables(b *bytes.Buffer) {
	m := f.mint
	b.WriteString("## Mint\n\nEverything runs on one goroutine. The baseline uses only the standard library: it generates one key, and uses an\n" +
		"existing key to sign the bytes that a credential's signature covers. The other rows generate a key and a whole JWT.\n\n")
	mintTable(b, "a compiled set", mintTarget, m.bare, m.mint, m.plain, m.prepared, m.whole)
	fmt.Fprintf(b, "The next table mints the same user with a scoped signing key. The JWT then has only %d bytes, so the baseline signs less too.\n\n", m.scopedBytes)
	mintTable(b, "a scoped user", scopedTarget, m.bareScoped, m.scoped, m.plainScoped)
	b.WriteString("## Compile\n\n| what | µs | 10th to 90th percentile, µs | allocations |\n|---|---:|---|---:|\n")
	for _, s := range []sample{m.compile, m.whole} {
		fmt.Fprintf(b, "| %s | %s | %s to %s | %.0f |\n", s.name, micros(s.median()), micros(s.quantile(0.1)), micros(s.quantile(0.9)), s.allocs)
	}
	fmt.Fprintf(b, "\nTarget: a compile takes less than %s µs. Got %s µs: **%s**.\n\n", micros(compileTarget), micros(m.compile.median()), verdict(m.compile.median() < compileTarget))
}

// mintTable compares ours with the baseline and with plain jwt/v2.
func mintTable(b *bytes.Buffer, what string, target float64, bare, ours, plain sample, others ...sample) {
	b.WriteString("| what | per second | µs | 10th to 90th percentile, µs | allocations | share of the baseline's rate |\n|---|---:|---:|---|---:|---:|\n")
	for _, s := range append([]sample{bare, ours, plain}, others...) {
		fmt.Fprintf(b, "| %s | %.0f | %s | %s to %s | %.0f | %.2f |\n", s.name, s.perSecond(), micros(s.median()), micros(s.quantile(0.1)), micros(s.quantile(0.9)), s.allocs, ratio(bare, s))
	}
	share := ratio(bare, ours)
	fmt.Fprintf(b, "\nTarget: minting %s reaches at least %.2f of the baseline's rate. Got %.3f: **%s**. Minting is %.1f times as fast as plain jwt/v2.\n\n",
		what, target, share, verdict(share >= target), ratio(plain, ours))
}
