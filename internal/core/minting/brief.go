package minting

import (
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// BriefMinter mints short-lived credentials for use within this process. It signs like [Mint], scoped keys included, but writes nothing.
type BriefMinter struct{ base run }

// NewBriefMinter opens a space. An empty name selects the directory's only space.
func NewBriefMinter(env *space.Env, dir, name string) (*BriefMinter, error) {
	quiet := *env
	quiet.Notes = io.Discard // the notes only concern credentials that are handed out
	m, err := openMinting(&quiet, keydir.Open, dir, name)
	if err != nil {
		return nil, err
	}
	return &BriefMinter{*m}, nil
}

// Servers returns the URL of the broker that runs on the directory, else those of its recorded servers. WebSocket URLs are left out.
func (b *BriefMinter) Servers() ([]string, error) {
	urls, err := b.base.serverURLs()
	return slices.DeleteFunc(urls, func(url string) bool {
		return url == "" || strings.HasPrefix(url, "ws://") || strings.HasPrefix(url, "wss://")
	}), err
}

// Mint returns the text of a .creds file for in.UserKey, whose raw seed is given.
func (b *BriefMinter) Mint(profile, account string, in compile.Input, seed []byte) (_ []byte, err error) {
	m := b.base
	if m.profile, err = record.FindProfile(m.contract, profile); err != nil {
		return nil, err
	}
	in.Values = maps.Clone(in.Values)
	gate := m.contract.Broker.MostGate() // samples are larger than the profile's real users
	m.Account, m.given, m.briefSeed, m.Gate, m.TTL = account, &in, seed, &gate, min(space.BriefLifetime, m.profile.Lifetime.Default)
	minted, err := m.sign()
	if err != nil {
		return nil, err
	}
	return minted.Text, nil
}

// Space is the name of the space.
func (b *BriefMinter) Space() string { return b.base.record.Space }
