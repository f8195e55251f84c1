package minting

import (
	"errors"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Minter mints credentials in a long-running process. It reads the directory for each credential, and parses only the files that have changed. It is
// safe for concurrent use. The zero value is ready to use.
type Minter struct {
	dirs  keydir.Cache
	cache space.Cache
}

// Mint is like the function [Mint], but retries if another version of the policy was applied meanwhile. r must not read standard input.
func (minter *Minter) Mint(env *space.Env, r Request) (*Minted, error) {
	cachedEnv := minter.cache.Env(env)
	for {
		m, err := openRun(cachedEnv, minter.dirs.Open, r.Dir, r.Space)
		if err != nil {
			return nil, err
		}
		out, err := m.mint(r)
		if err == nil || !m.racedWithApply(err) {
			return out, err
		}
	}
}

// racedWithApply reports whether a mint failed because apply was changing the space. After an error about a scoped key, it first waits for a running
// apply to finish, because apply writes the accounts before the policy.
func (m *run) racedWithApply(failure error) bool {
	if m.policyDigest == "" { // apply does not manage the space
		return false
	}
	if errors.As(failure, &scopedKeyError{}) {
		release, err := space.LockForRecords(m.env, m.dir)
		if err != nil {
			return false
		}
		defer release()
	}
	rec, err := record.ReadIn(m.dir, m.record.Dir, m.record.Space)
	if err != nil || m.env.Context.Err() != nil {
		return false
	}
	policyChanged := record.Digest(record.Choice{}, rec) != m.policyDigest
	return policyChanged || !reflect.DeepEqual(rec, m.record)
}

// BriefMinter mints short-lived credentials for use within this process. It signs like [Mint], scoped keys included, but writes nothing.
type BriefMinter struct{ base run }

// NewBriefMinter opens a space. An empty name selects the directory's only space.
func NewBriefMinter(env *space.Env, dir, name string) (*BriefMinter, error) {
	quiet := *env
	quiet.Notes = io.Discard // the notes only concern credentials that are handed out
	m, err := openRun(&quiet, keydir.Open, dir, name)
	if err != nil {
		return nil, err
	}
	return &BriefMinter{*m}, nil
}

// Servers returns the URL of the broker that runs on the directory, or else the URLs of the recorded servers. It omits WebSocket URLs.
func (b *BriefMinter) Servers() ([]string, error) {
	urls, err := b.base.serverURLs()
	return slices.DeleteFunc(urls, func(url string) bool {
		return url == "" || strings.HasPrefix(url, "ws://") || strings.HasPrefix(url, "wss://")
	}), err
}

// Mint returns the text of a .creds file for the user in.UserKey. seed is that user's raw seed.
func (b *BriefMinter) Mint(profile, account string, in compile.Input, seed []byte) (_ []byte, err error) {
	m := b.base
	if m.profile, err = record.FindProfile(m.contract, profile); err != nil {
		return nil, err
	}
	in.Values = maps.Clone(in.Values)
	gate := m.contract.Broker.MostGate() // use the largest size limit, because sample parameters give larger JWTs than real values
	m.Gate = &gate
	m.Account = account
	m.params = &in
	m.temporarySeed = seed
	m.TTL = min(space.BriefLifetime, m.profile.Lifetime.Default)
	minted, err := m.sign()
	if err != nil {
		return nil, err
	}
	return minted.Text, nil
}

// Space returns the name of the space.
func (b *BriefMinter) Space() string { return b.base.record.Space }
