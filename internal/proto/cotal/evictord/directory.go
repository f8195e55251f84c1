package evictord

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// FilesOnly reports whether all three credential files are named, so that no space directory is needed.
func (c Config) FilesOnly() bool { return c.Creds != "" && c.Observer != "" && c.Kicker != "" }

// HasCreds reports whether a space directory has the system credentials of an evictor.
func HasCreds(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "creds", observerProfile+".creds"))
	return err == nil
}

// fromDirectory fills in the space, its accounts, and the system credentials that were not named.
func (c *Config) fromDirectory() error {
	dir, rec, err := record.Open(c.Dir, c.Space)
	if err != nil {
		return err
	}
	c.Space = rec.Space
	contract, _, err := record.Choice{}.Load(rec)
	if err != nil {
		return err
	}
	if contract.Profiles[serveProfile] == nil {
		return exit.Failed(fmt.Errorf("contract %s of space %s has no profile %s", contract.Name, c.Space, serveProfile),
			"the plane needs the embedded cotal-v0.5 or an overlay of it")
	}
	ids, err := dir.AccountIDs(c.Space)
	if err != nil {
		return err
	}
	for _, id := range ids {
		a, err := dir.Account(c.Space, id)
		if err != nil {
			return err
		} else if !a.Claims.HasExternalAuthorization() { // skip the callout's account, which only has logins in flight
			c.Accounts = append(c.Accounts, a.Public)
		}
	}
	c.Observer = cmp.Or(c.Observer, filepath.Join(c.Dir, "creds", observerProfile+".creds"))
	c.Kicker = cmp.Or(c.Kicker, filepath.Join(c.Dir, "creds", kickerProfile+".creds"))
	return nil
}

// mint signs a short-lived credential with the directory's current key.
func (p *Process) mint() (credential, error) {
	c := credential{profile: serveProfile}
	env := &space.Env{Context: context.Background(), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
	minter, err := minting.NewBriefMinter(env, p.config.Dir, p.config.Space)
	if err != nil {
		return c, err
	}
	seed := make([]byte, 32)
	rand.Read(seed)
	key, err := nkeys.FromRawSeed(nkeys.PrefixByteUser, seed)
	if err != nil {
		return c, err
	}
	in := compile.Input{Values: map[string]any{compile.SpaceParam: p.config.Space, "instance": p.instance, "epoch": "0"}}
	if in.UserKey, err = key.PublicKey(); err != nil {
		return c, err
	}
	text, err := minter.Mint(serveProfile, "", in, seed)
	if err != nil {
		return c, err
	}
	return c.with(text)
}
