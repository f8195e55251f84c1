package keydir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// SystemIssuer signs users of a new system account. Its seed exists only in memory, for the duration of the MintSystem call.
type SystemIssuer struct {
	Account string        // the system account's public key, the users' issuer_account
	Key     nkeys.KeyPair // a signing key of that account
}

// Options configure the creation of a directory.
type Options struct {
	Now  time.Time // iat of the new JWTs
	Rand io.Reader // source of keys
	// MintSystem returns the files for creds/, by name. It is called when the directory is created and at each system rotation. The signing
	// key is discarded afterwards.
	MintSystem func(SystemIssuer) (map[string][]byte, error)
	OnWrite    func(rel string) error // see [Dir.Observe]

	offer    Offer             // see [Offer.In]
	external *ExternalOperator // see [EnsureUnderOperator]
}

// Ensure opens the directory at path, and reports whether it had to create it. It creates it if the path is missing, empty or left by a
// killed run. It refuses a directory with unrelated files.
func Ensure(ctx context.Context, path string, o Options) (d *Dir, made bool, err error) {
	if d, err = dirAt(path); err != nil {
		return nil, false, err
	}
	d.onWrite = o.OnWrite
	if err := files.MkdirAll(d.path); err != nil {
		return nil, false, fmt.Errorf("directory: %w", err)
	}
	if err := d.checkRoot(); err != nil {
		return nil, false, err
	}
	if err := d.checkOurs(); err != nil {
		return nil, false, err
	}
	unlock, err := d.Lock(ctx)
	if err != nil {
		return nil, false, err
	}
	defer unlock()
	done, err := d.exists(operatorFile)
	if err == nil && !done {
		if err = d.make(o); err != nil {
			err = d.unmake(err)
		}
	}
	if err == nil {
		err = d.remove(makingFile)
	}
	if err == nil {
		err = d.load()
	}
	if err != nil {
		return nil, false, err
	}
	d.hideFromGit()
	return d, !done, d.checkKeys()
}

// checkOurs refuses a directory that contains unrelated files.
func (d *Dir) checkOurs() error {
	entries, err := source.ReadDir(d.path)
	if err != nil {
		return fmt.Errorf("directory: %w", err)
	}
	var foreign string
	for _, e := range entries {
		switch name := e.Name(); {
		case name == operatorFile || name == makingFile: // a space directory, complete or not
			return nil
		case !IsLock(name) && name != files.TmpPrefix+makingFile+files.TmpSuffix: // neither a lock nor a half-written marker
			foreign = name
		}
	}
	if foreign != "" {
		return exit.WithHint(fmt.Errorf("%s is neither empty nor a space directory: it has other files (%s) and no %s", d.path, foreign, operatorFile),
			"name another directory with --dir; if its "+operatorFile+" was lost, restore it")
	}
	return nil
}

// make writes the operator, the system account and its credentials. It writes a marker file first and operator.jwt last. If only the marker
// exists, a run was killed, and the next run starts over.
func (d *Dir) make(o Options) error {
	if o.Rand == nil || o.MintSystem == nil {
		return errors.New("a new directory needs a source of keys and a minter of system credentials")
	}
	if _, err := d.write(makingFile, []byte("being made; remove the directory or run again\n")); err != nil {
		return err
	}
	if _, err := d.write(ignoreFile, []byte(ignoreAll)); err != nil {
		return err
	}
	if err := d.remove("keys", "creds", systemFile, externalFile, agentFile); err != nil { // what a killed run has left
		return err
	}
	const planOnly = false
	if _, err := Accept(d, o.offer, planOnly); err != nil { // store the ssh-agent options before any key is made
		return err
	}
	if o.external != nil {
		return d.makeExternal(o)
	}
	key, operator, err := d.generateKey(ForOperator, OperatorPurpose, o.Rand)
	if err != nil {
		return err
	}
	defer key.Wipe()
	if err := d.keepKey(key, operator); err != nil {
		return err
	}
	system, err := d.makeSystem(key, o)
	if err != nil {
		return err
	}
	c := jwt.NewOperatorClaims(operator)
	c.Name, c.SystemAccount = "operator", system
	c.Type, c.Version = jwt.OperatorClaim, claimsVersion
	return d.sign(operatorFile, c, key, o.Now)
}

// unmake removes the files of a failed make, for example after a full disk. A simulated kill skips this.
func (d *Dir) unmake(cause error) error {
	if _, ok := errors.AsType[*stoppedError](cause); ok {
		return cause
	}
	return errors.Join(cause, d.remove("keys", "creds", rescueFile, systemFile, externalFile, agentFile, ignoreFile, makingFile))
}

// makeSystem writes the system account and its credentials. It discards the seeds that could sign further system credentials.
func (d *Dir) makeSystem(operator nkeys.KeyPair, o Options) (public string, err error) {
	identity, public, err := newKey(nkeys.PrefixByteAccount, o.Rand)
	if err != nil {
		return "", err
	}
	identity.Wipe()
	signer, signing, err := newKey(nkeys.PrefixByteAccount, o.Rand)
	if err != nil {
		return "", err
	}
	defer signer.Wipe()
	if err := d.writeSystemCreds(SystemIssuer{Account: public, Key: signer}, o); err != nil {
		return "", err
	}
	return public, d.sign(systemFile, newSystem(public, signing), operator, o.Now)
}

// writeSystemCreds mints the files of creds/ and the rescue credential.
func (d *Dir) writeSystemCreds(by SystemIssuer, o Options) error {
	files, err := o.MintSystem(by)
	if err != nil {
		return fmt.Errorf("system credentials: %w", err)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := checkName("system credential", name); err != nil {
			return err
		}
		if _, err := d.write(filepath.Join("creds", name+credsSuffix), files[name]); err != nil {
			return err
		}
	}
	rescue, err := mintRescue(by, o)
	if err != nil {
		return err
	}
	_, err = d.write(rescueFile, rescue)
	return err
}

// harden applies safe defaults: a user without permissions may do nothing, leaf nodes are refused because their users are invisible, and
// bearer tokens are refused.
func harden(c *jwt.AccountClaims) {
	c.DefaultPermissions = noPermissions()
	c.Limits.LeafNodeConn, c.Limits.DisallowBearer = 0, true
}

// noPermissions denies everything. Empty permissions would allow everything.
func noPermissions() jwt.Permissions {
	none := jwt.Permission{Deny: jwt.StringList{">"}}
	return jwt.Permissions{Pub: none, Sub: none}
}

// IsLock reports whether a file at the top of a directory is only a lock.
func IsLock(name string) bool {
	return slices.Contains([]string{lockFile, accountsLock, pushLock, overtakeLock, brokerLock}, name)
}
