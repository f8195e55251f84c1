package conf

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

const (
	recordFile    = "logins.json"
	recordVersion = 1
)

// The kinds of login. The comment after each entry in the configuration uses these names.
const (
	madeKey      = "nkey"
	madePassword = "password"
	ownKey       = "own-key"
	adopted      = "adopted"
	removed      = "removed"  // the entry was deleted by hand
	replaced     = "replaced" // only in comments: see login.Old
)

// record is what the policy's sections should contain. apply writes it to logins.json before it edits the configuration.
type record struct {
	Version  int               `json:"version"`
	Revision int               `json:"revision"`
	Seed     []byte            `json:"seed"`     // the keys of apply's own logins derive from it
	Digest   string            `json:"digest"`   // a server shows this digest once it has loaded the sections
	Accounts map[string]string `json:"accounts"` // the configuration's name for each account of the policy
	Files    []string          `json:"files"`    // files that contain sections, relative to the configuration's folder
	Sections map[string]string `json:"sections"` // checksums, by place
	Logins   map[string]*login `json:"logins"`   // keyed by user name
	Ended    []*login          `json:"ended"`    // revoked logins whose secret files still have to be removed

	Spent map[string][]*login  `json:"spent,omitempty"` // revoked logins that some folder still has, by user
	Stale map[string]staleLeaf `json:"stale"`           // keyed by public key or user name

	Leaving []login `json:"leaving,omitempty"` // logins that this revision revokes; kept only until the sections are written
	Reached bool    `json:"reached,omitempty"` // a server has answered in some run
	Deletes bool    `json:"deletes,omitempty"` // apply's own login may delete consumers, until the sections change again
	Lists   bool    `json:"lists,omitempty"`   // it may list connections, to find leaf nodes; an upgrade alone does not change the sections for that
	Sees    bool    `json:"sees,omitempty"`    // the same, to find who is disconnected

	Needs    map[string][]string `json:"needs,omitempty"`    // further subjects of that login until the sections change again, by account
	Sessions bool                `json:"sessions,omitempty"` // an MQTT client may have a topic from before the last change

	Servers census.Memory `json:"servers,omitzero"`
	Loaded  []string      `json:"loaded,omitempty"` // all accounts that the configuration had at the last change
	Main    string        `json:"main,omitempty"`   // the name of the file that the last change was given
	Stated  int           `json:"stated,omitempty"` // the size of a cluster that does not show it, as --servers has once given it

	Run int64 `json:"run,omitempty"` // when the last run began, in Unix milliseconds

	Former map[string]string `json:"former_accounts,omitempty"` // as Accounts, for the names that the policy no longer has

	OwnHashes map[string]string `json:"own_hashes,omitempty"` // of the passwords of apply's own logins, by account; nil if those are nkeys
}

// login records how one listed user authenticates.
type login struct {
	User      string            `json:"user"`
	Values    map[string]string `json:"values,omitempty"`
	Kind      string            `json:"kind"`
	ID        string            `json:"id"`             // public key or user name
	Hash      string            `json:"hash,omitempty"` // bcrypt hash of a generated password
	Account   string            `json:"account"`        // the account's name in the configuration
	Since     int               `json:"since"`          // the first revision that has this login
	Sum       string            `json:"sum,omitempty"`  // checksum of the login's entry
	Expires   int64             `json:"expires,omitempty"`
	Secret    string            `json:"secret,omitempty"`    // seed or password, only until its file is written
	Protected bool              `json:"protected,omitempty"` // adopted with a password
	Old       *oldKey           `json:"old,omitempty"`
	Former    []*login          `json:"former,omitempty"` // its names before a rename, whose files stay until it is revoked

	inbox      string
	subscribes jwt.Permission
}

// oldKey is the previous key of a renewed login. It stays valid for a while beside the new key.
type oldKey struct {
	ID      string `json:"id"`
	Expires int64  `json:"expires"`
	Ends    int64  `json:"ends"` // 0 until the servers accept the new key and its file is written
}

func (l *login) profile() string {
	name, _, _ := strings.Cut(l.User, ".")
	return name
}

// checksum hashes text, ignoring indentation and line endings.
func checksum(text string) string {
	h := sha256.New()
	for line := range strings.Lines(text) {
		fmt.Fprintln(h, strings.TrimSpace(line))
	}
	return fmt.Sprintf("%.12x", h.Sum(nil))
}

func date(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.RFC3339) }

func (rec *record) valid() bool {
	for name, l := range rec.Logins {
		if l == nil || l.User != name || slices.Contains(l.Former, nil) {
			return false
		}
	}
	revoked := slices.Concat(append(sorted.Values(rec.Spent), rec.Ended)...)
	return len(rec.Seed) == seedBytes && rec.Logins != nil && rec.Stale != nil && !slices.Contains(revoked, nil)
}

// setAccounts replaces Accounts. It keeps the names that go, for an undo, and because the run may end before it has stored its policy.
func (rec *record) setAccounts(accounts map[string]string) {
	rec.Former = rec.accountsOf(nil)
	maps.DeleteFunc(rec.Former, func(role, _ string) bool { return accounts[role] != "" })
	rec.Accounts = accounts
}

// accountsOf returns the configuration's name for each account that is known of the applied policy, which may be nil, or of an earlier one.
// The logins fill the gaps of a record that was lost, or in which version 0.4 has missed a rename.
func (rec *record) accountsOf(applied *contract.Contract) map[string]string {
	accounts := map[string]string{}
	maps.Copy(accounts, rec.Former)
	maps.Copy(accounts, rec.Accounts)
	if applied == nil {
		return accounts
	}
	topology := applied.Topologies[0]
	fill := func(role, account string) { accounts[role] = cmp.Or(accounts[role], account) }
	for _, l := range sorted.Values(rec.Logins) {
		if p := applied.Profiles[l.profile()]; p != nil && l.Kind != removed {
			fill(topology.Account(p.Name, p.Home), l.Account)
		}
	}
	if len(topology.Accounts) == 1 && len(rec.Accounts) == 1 { // it may have no login
		fill(topology.Accounts[0], sorted.Values(rec.Accounts)[0])
	}
	return accounts
}

func (r *planner) readRecord() (err error) {
	if r.stored, err = r.state.Read(recordFile); err != nil {
		return err
	}
	r.rec = &record{Logins: map[string]*login{}, Stale: map[string]staleLeaf{}}
	if r.stored == nil {
		r.rec.Version = recordVersion
		r.rec.Seed, err = r.random(seedBytes)
		return err
	}
	switch err, path := json.Unmarshal(r.stored, r.rec), show.Path(r.state.Path(recordFile)); {
	case r.rec.Version > recordVersion:
		return exit.Failed(fmt.Errorf("%s has version %d, not %d", path, r.rec.Version, recordVersion), "use the newer cotalctl that wrote it")
	case err != nil || !r.rec.valid():
		return exit.Failed(fmt.Errorf("%s is damaged", path), "restore it, or delete it: apply then reads the logins from the configuration")
	}
	return r.checkSameSite()
}

// AppliedTo returns the configuration in a folder that a policy was applied to. If that is not on record, it is the file that holds the
// policy's users, or "" if there is none or several.
func AppliedTo(dir, policy string) string {
	main, files := Target{Path: filepath.Join(dir, "any")}.filesOf(policy)
	if _, err := os.Stat(filepath.Join(dir, main)); main != "" && err == nil {
		return filepath.Join(dir, main)
	}
	if len(files) == 1 {
		return filepath.Join(dir, files[0])
	}
	return ""
}

// filesOf returns none if the policy has no readable record.
func (t Target) filesOf(policy string) (main string, files []string) {
	var rec struct {
		Main  string
		Files []string
	}
	data, _ := target.State{Home: t.Home(), Policy: policy}.Read(recordFile)
	_ = json.Unmarshal(data, &rec)
	return rec.Main, rec.Files
}

// Files returns the files into which any policy has written, relative to the configuration's folder.
func (t Target) Files() (all []string) {
	policies, _ := os.ReadDir(t.Home()) // there are none before the first run
	for _, policy := range policies {
		_, files := t.filesOf(policy.Name())
		all = sorted.Set(all, files)
	}
	return all
}

// checkSameSite refuses a policy that was applied to another configuration in this folder, because both would get the same logins.
func (r *planner) checkSameSite() error {
	for _, name := range r.rec.Files {
		path := filepath.Join(filepath.Dir(r.Path), name)
		if slices.ContainsFunc(sorted.Keys(r.conf.texts), func(file string) bool { return sameFile(file, path) }) {
			continue
		}
		if text, _ := natsconf.ReadFile(path); bytes.Contains(text, fmt.Appendf(nil, endMark, r.Policy.Name)) {
			return refusal(r.conf.Root.At, "policy "+r.Policy.Name+" was applied to "+path+", which this configuration does not include",
				"let the servers of a cluster include one file of users; give another deployment a folder of its own")
		}
	}
	return nil
}

func (r *rollout) writeRecord() error {
	if err := r.state.Write(r.Request, ".gitignore", []byte(recordFile+"\n"+target.DeploymentFile+"\n"+target.MadeFile+"\n.*.tmp\n")); err != nil {
		return err
	}
	return r.state.WriteJSON(r.Request, recordFile, r.rec)
}

var (
	entryComment   = lazy.Regexp(`^,? # (\w[\w.-]*) (nkey|password|own-key|adopted|replaced)(?: until (\S+))?`)
	removedComment = lazy.Regexp(`(?m)^\s*# (\w[\w.-]*) removed "([^"]*)"`)
)

// catchUp rebuilds the record from the comments in the sections, if those are newer. That happens when the record was lost or another
// machine ran apply.
func (r *planner) catchUp() error {
	if r.conf.revision() <= r.rec.Revision {
		return nil
	}
	r.warn(apply.Change, recordFile+" is missing or older than the configuration: the logins between the marks are kept")
	rec := r.rec
	rec.Run = 0
	rec.Former = nil // those names may have got another meaning since
	rec.Revision, rec.Digest, rec.Sections, rec.Logins = r.conf.revision(), "", nil, map[string]*login{}
	for _, p := range r.conf.places() {
		c := r.conf.sections[p]
		if c == nil {
			continue
		}
		for _, e := range r.conf.entries(p) {
			if m := entryComment().FindStringSubmatch(r.conf.texts[c.file][e.span.End:]); m != nil && c.holds(e.span) {
				rec.recall(e, m[1], m[2], m[3])
			}
		}
		for _, m := range removedComment().FindAllStringSubmatch(c.text, -1) {
			rec.Logins[m[1]] = &login{User: m[1], Kind: removed, ID: m[2], Account: p.account}
		}
	}
	return nil
}

func (rec *record) recall(e entry, user, kind, until string) {
	l := &login{User: user, Kind: kind, ID: e.id(), Account: e.place.account}
	if t, err := time.Parse(time.RFC3339, until); err == nil {
		l.Expires = t.Unix()
	}
	if kind == madePassword {
		l.Hash = e.Get("password").Text()
	}
	if kind != replaced {
		rec.Logins[user] = l
	} else if current := rec.Logins[user]; current != nil {
		current.Old = &oldKey{ID: l.ID, Expires: l.Expires}
	}
}

// Servers returns what the runs of apply have remembered of a configuration's servers.
func Servers(state target.State) (census.Memory, error) {
	var rec record
	text, err := state.Read(recordFile)
	if text != nil && json.Unmarshal(text, &rec) != nil {
		err = exit.Failed(fmt.Errorf("%s is damaged", show.Path(state.Path(recordFile))), "restore it, or delete it")
	}
	return rec.Servers, err
}
