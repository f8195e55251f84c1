package calloutsetup

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/effect"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
)

const rotateHint = "name the folder of the current keys with --out, or replace them with --rotate"

// Secrets holds the service's keys as they will be after this run.
type Secrets struct {
	req   Request
	plan  *Plan
	keys  calloutkeys.Keys
	files map[string][]byte // further files to write beside the keys, by name
	err   error             // errors from generating keys

	replaced bool // the run replaces earlier keys
}

// open reads the keys of an earlier run, or generates new ones. account is the callout's account. trusted is true if the target already
// refers to callout keys.
func open(req Request, plan *Plan, account string, trusted bool) (*Secrets, error) {
	s, path := &Secrets{req: req, plan: plan, files: map[string][]byte{}}, req.Out.Path(calloutkeys.KeysFile)
	if err := req.Out.Check(); err != nil {
		return nil, err
	}
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		old, err := calloutkeys.Read(path)
		switch {
		case err != nil:
			return nil, exit.Failed(errors.New(err.Error()), "restore it, or remove it and run this with --rotate")
		case old.Space != req.Space || old.Callout.Account != account:
			return nil, exit.Refused(fmt.Errorf("%s holds the keys of another callout", path), "name another folder with --out")
		case !req.Rotate:
			s.keys = *old
			s.checkMode(path)
			return s, nil
		}
		trusted = true
	}
	switch {
	case !trusted:
		plan.Change("+ %s: service user, curve key, key that signs answers", path)
	case !req.Rotate:
		return nil, exit.Refused(fmt.Errorf("the callout of %s was provisioned, but %s is missing", req.Space, path), rotateHint)
	default:
		plan.Change("~ %s: all keys are replaced", path)
		s.replaced = true
	}
	s.keys = calloutkeys.Keys{Schema: calloutkeys.Schema, Space: req.Space, UserSeed: s.newSeed(nkeys.PrefixByteUser), Curve: s.newSeed(nkeys.PrefixByteCurve),
		Callout: calloutkeys.Signer{Account: account, Seed: s.newSeed(nkeys.PrefixByteAccount)}}
	return s, s.err
}

// checkMode warns if every user of the machine can access the keys. Group access may be intended.
func (s *Secrets) checkMode(path string) {
	if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o006 != 0 && runtime.GOOS != "windows" {
		s.plan.Note(path + " can be read by every user of this machine: chmod 600 it, and use --rotate if it may have leaked")
	}
}

// Supersede reports whether these keys may replace the issuer in a configuration. A rotation records the old and new public key, so that a
// later run can still make the edit. Any other keys are rejected, because they may be the leaked ones.
func (s *Secrets) Supersede(issuer string) bool {
	const file = ".rotation" // sorts before keys.json, so it is written first
	step := issuer + " " + s.Issuer() + "\n"
	if s.replaced {
		s.files[file] = []byte(step)
		return true
	}
	recorded, _ := target.ReadFile(s.req.Out.Path(file)) // an unreadable file matches nothing
	return issuer == s.Issuer() || string(recorded) == step
}

// ForConfig plans the keys for a server without JWTs. accounts holds the configuration's name for each account of the contract.
func ForConfig(req Request, plan *Plan, account string, trusted bool, accounts map[string]string) (*Secrets, error) {
	s, err := open(req, plan, account, trusted)
	if err != nil {
		return nil, err
	}
	if s.replaced {
		plan.Note("the old keys and their logins work until the server is restarted with the edits; then restart callout serve")
	}
	s.updateSigners(accounts, func(name string) calloutkeys.Signer {
		return calloutkeys.Signer{Account: accounts[name], Seed: s.keys.Callout.Seed}
	})
	return s, nil
}

// updateSigners makes s hold one signing key for each account that the callout's rules use, and none for other accounts.
func (s *Secrets) updateSigners(labels map[string]string, signer func(name string) calloutkeys.Signer) {
	next := map[string]calloutkeys.Signer{}
	for _, name := range s.req.Accounts {
		if next[name] = signer(name); next[name] != s.keys.Accounts[name] {
			s.plan.Change("+ key that signs logins to account %s", cmp.Or(labels[name], name))
		}
	}
	for _, name := range sorted.Keys(s.keys.Accounts) {
		if !slices.Contains(s.req.Accounts, name) {
			s.plan.Change("- key that signs logins to account %s: no rule uses the account", cmp.Or(labels[name], name))
		}
	}
	if s.keys.Accounts != nil && (!maps.Equal(next, s.keys.Accounts) || s.keys.Topology != s.req.Topology.Name) {
		s.plan.Change("~ %s: restart callout serve with it", s.req.Out.Path(calloutkeys.KeysFile))
	}
	s.keys.Accounts, s.keys.Topology = next, s.req.Topology.Name
}

func (s *Secrets) newSeed(kind nkeys.PrefixByte) string {
	var seed []byte
	key, err := nkeys.CreatePairWithRand(kind, s.req.Rand)
	if err == nil {
		seed, err = key.Seed()
	}
	s.err = errors.Join(s.err, err)
	return string(seed)
}

// User is the public key of the service's login.
func (s *Secrets) User() string { return calloutkeys.Public(s.keys.UserSeed) }

// Curve is the public key that requests are encrypted to.
func (s *Secrets) Curve() string { return calloutkeys.Public(s.keys.Curve) }

// Issuer is the public key that signs answers.
func (s *Secrets) Issuer() string { return calloutkeys.Public(s.keys.Callout.Seed) }

// Login returns the option that connects as the service's user.
func (s *Secrets) Login() nats.Option { return s.keys.Login() }

// Write stores the files. Call it before the target starts to trust the keys.
func (s *Secrets) Write() error {
	if err := effect.Before(s.req.Context); err != nil {
		return err
	}
	text, err := json.MarshalIndent(s.keys, "", "  ")
	if err := errors.Join(err, s.err, files.MkdirAll(string(s.req.Out))); err != nil {
		return err
	}
	s.files[calloutkeys.KeysFile] = append(text, '\n')
	if err := Ignore(string(s.req.Out), calloutkeys.KeysFile); err != nil {
		return err
	}
	for _, name := range sorted.Keys(s.files) {
		if err := files.Replace(s.req.Out.Path(name), s.files[name]); err != nil {
			return err
		}
		if err := s.req.Step(name); err != nil {
			return err
		}
	}
	return nil
}

// Ignore keeps a secret file of a folder, and its temporary file, out of Git.
func Ignore(folder, name string) error {
	path, line := filepath.Join(folder, ".gitignore"), "*"+name+"*\n"
	had, err := target.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) || strings.Contains(string(had), line) {
		return err
	}
	return files.Replace(path, append([]byte(line), had...))
}
