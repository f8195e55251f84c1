package keydir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
)

// ServerFile is the directory's configuration for a stock server.
const ServerFile = "server.conf"

// Files of the directory.
const (
	operatorFile = "operator.jwt"
	systemFile   = "system.jwt"
	ignoreFile   = ".gitignore"
	lockFile     = "lock"
	accountsLock = "accounts.lock"
	pushLock     = "push.lock"
	overtakeLock = "overtake.lock"
	brokerLock   = "jetstream.lock"
	brokerFile   = "broker.json"
	pidFile      = "nats-server.pid"     // written by a stock server; a directory while jetstream.lock is held
	portsSuffix  = ".ports"              // a stock server writes PROGRAM_PID.ports
	makingFile   = "operator.jwt.making" // creation is unfinished, so the next run may overwrite everything

	lockRetry = 25 * time.Millisecond
	maxName   = 64
)

// IsLocal reports whether a name at the top of the directory belongs to the processes of one machine, and not to the keys and records.
func IsLocal(name string) bool {
	return slices.Contains([]string{"jetstream", "resolver", lockFile, brokerFile, pidFile}, name) ||
		strings.HasSuffix(name, ".lock") || strings.HasSuffix(name, portsSuffix)
}

// Dir is an open space directory. Methods that write need one of its locks, except RecordIssued and AppendLog. Readers need no lock, because
// files are replaced atomically.
type Dir struct {
	path           string // an absolute path
	operator       *jwt.OperatorClaims
	rootOffline    bool             // the directory lacks the operator's root key, and has only a signing key
	external       externalOperator // zero unless the operator is external; see Guest
	system         *jwt.AccountClaims
	loaded         loadedJWTs
	locked         atomic.Bool       // see Lock
	accountsLocked atomic.Bool       // see LockAccounts
	attendance     atomic.Int32      // a layout.Attendance
	listed         *files.Paths      // set while accountsLocked, so that a folder is listed once for all new accounts
	extraPublish   map[string]string // by credential file, a subject that its next renewal must allow; see Widen
	admittedUser   *jwt.UserClaims   // a system user whose signing key the next renewal adds; see Admit
	onWrite        func(rel string) error
	agent          *Agent // nil until it is needed
	cache          *Cache // nil unless [Cache.Open] opened the directory
}

// loadedJWTs are the texts of operator.jwt and system.jwt, as load last read them.
type loadedJWTs struct{ operator, system string }

// Open opens a directory and checks that it is complete, signed by its operator, and private to this user, every seed included. It adds a
// missing .gitignore. It returns ErrNotMade if there is no space directory at path.
func Open(path string) (*Dir, error) {
	d, err := OpenRecords(path)
	if err != nil {
		return nil, err
	}
	d.hideFromGit()
	return d, d.checkKeys()
}

const ignoreAll = "# This directory holds private keys.\n*\n"

// hideFromGit writes a .gitignore, so that git does not stage the seeds. It does nothing if that file exists or the directory is read-only.
func (d *Dir) hideFromGit() {
	if there, err := d.exists(ignoreFile); !there && err == nil {
		_ = files.Replace(d.join(ignoreFile), []byte(ignoreAll))
	}
}

// OpenRecords is Open without the check of every seed file, for callers that only read records.
func OpenRecords(path string) (*Dir, error) {
	d, err := dirAt(path)
	if err != nil {
		return nil, err
	}
	if err := d.checkRoot(); err != nil {
		return nil, err
	}
	if err := d.load(); err != nil {
		return nil, err
	}
	return d, nil
}

func dirAt(path string) (*Dir, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("directory: %w", err)
	}
	return &Dir{path: abs}, nil
}

func (d *Dir) join(rel string) string { return filepath.Join(d.path, rel) }

// Path is the absolute path of the directory.
func (d *Dir) Path() string { return d.path }

// OperatorKey is the public key of the operator.
func (d *Dir) OperatorKey() string { return d.operator.Subject }

// SignerKey is the public key that signs accounts and backups: the operator's root key, unless that key is offline or the operator is external.
func (d *Dir) SignerKey() string {
	if d.Guest() {
		return d.external.Signer
	}
	// While the operator is being replaced, its first signing key is the old key. The servers do not trust the new key yet.
	replacing := len(d.operator.SigningKeys) > 0 && d.operator.Tags.Contains(replacingTag)
	if d.rootOffline || replacing {
		return d.operator.SigningKeys[0]
	}
	return d.operator.Subject
}

// SystemAccount is the public key of the system account.
func (d *Dir) SystemAccount() string { return d.system.Subject }

// Observe calls fn with the slash-separated relative path of each written file. An error from fn stops the operation without cleanup, like
// a kill. It serves crash tests and progress output.
func (d *Dir) Observe(fn func(rel string) error) { d.onWrite = fn }

// checkRoot fails if the path is not a directory, or if other users can access it.
func (d *Dir) checkRoot() error {
	info, err := os.Stat(d.path)
	if errors.Is(err, fs.ErrNotExist) {
		return notMade(d.path)
	}
	if err != nil {
		return fmt.Errorf("directory: %w", err)
	}
	if _, shared := PointerText(d.path); shared {
		return exit.Refused(fmt.Errorf("%s stands for a shared state, but this command needs a directory that stays on this machine", show.Path(d.path)),
			"name a plain directory with --dir; for a server, use cotalctl broker config")
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is a file, not a directory", d.path)
	}
	return files.CheckPrivate(d.path, info)
}

func notMade(path string) error {
	return exit.WithHint(fmt.Errorf("%s: %w", path, ErrNotMade), "provision a space first, or name its directory with --dir")
}

// checkName accepts only names that are safe as file and account names. Contracts have stricter grammars.
func checkName(what, name string) error {
	for i, r := range name {
		alnum := r >= '0' && r <= '9' || r >= 'A' && r <= 'Z' || r >= 'a' && r <= 'z'
		separator := i > 0 && (r == '-' || r == '_')
		if !alnum && !separator {
			return badName(what, name)
		}
	}
	if name == "" || len(name) > maxName {
		return badName(what, name)
	}
	return nil
}

func badName(what, name string) error {
	return fmt.Errorf("%s %q must have at most %d letters, digits, \"-\" and \"_\", and start with a letter or digit", what, name, maxName)
}

// load reads and checks operator.jwt and system.jwt. It changes nothing in d if both files are unchanged.
func (d *Dir) load() error {
	operator, err := d.readFile(operatorFile)
	if errors.Is(err, ErrNotFound) {
		return notMade(d.path)
	}
	if err != nil {
		return err
	}
	system, systemErr := d.readFile(systemFile) // an error of the operator is reported first
	texts := loadedJWTs{operator: string(operator), system: string(system)}
	if d.system != nil && texts == d.loaded {
		return nil
	}
	op, err := jwt.DecodeOperatorClaims(string(operator))
	if err != nil {
		return damaged(d.join(operatorFile), err)
	}
	if !op.IsSelfSigned() {
		return fmt.Errorf("%s is signed by %s, not by the operator %s itself", d.join(operatorFile), op.Issuer, op.Subject)
	}
	if d.external, err = d.readExternal(); err != nil {
		return err
	}
	hasRoot, err := d.exists(keyPath(op.Subject))
	lacksRoot := err == nil && !hasRoot // a caller that needs the seed reports the error
	d.operator = op
	d.rootOffline = lacksRoot && len(op.SigningKeys) > 0
	if systemErr != nil {
		return systemErr
	}
	sys, err := d.decodeAccount(string(system))
	if err != nil {
		return damaged(d.join(systemFile), err)
	}
	if sys.Subject != op.SystemAccount {
		return fmt.Errorf("%s contains account %s, not %s as %s says", d.join(systemFile), sys.Subject, op.SystemAccount, operatorFile)
	}
	d.system, d.loaded = sys, texts
	return nil
}

// damaged is the error for a file of the directory that cannot be decoded.
func damaged(path string, err error) error {
	if errors.Is(err, io.EOF) {
		err = errors.New("the file is empty")
	}
	return exit.WithHint(fmt.Errorf("%s: %w", path, err), "if the file is damaged, restore it from a backup")
}

// decodeAccount reads an account JWT that the operator signed.
func (d *Dir) decodeAccount(token string) (*jwt.AccountClaims, error) {
	c, err := d.cache.account(token)
	if err != nil {
		return nil, err
	}
	if !d.signedByOperator(token, c) {
		return nil, fmt.Errorf("the JWT is signed by %s, not by the operator %s", c.Issuer, d.operator.Subject)
	}
	return c, nil
}
