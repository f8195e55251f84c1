package keydir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
)

// issuedSuffix ends the file name of a credential's record, EXPIRES-USER.json. The name alone shows whether the record has expired.
const issuedSuffix = ".json"

// Issued is the record of a credential: who it is for and which key signed it. It holds neither seed nor JWT.
type Issued struct {
	User     string   `json:"user"`    // public key
	Account  string   `json:"account"` // public key
	Issuer   string   `json:"issuer"`  // public key that signed the credential
	Profile  string   `json:"profile"`
	Name     string   `json:"name,omitempty"`  // a policy user's name, such as web.alice
	Alias    string   `json:"alias,omitempty"` // for a listed user, the name that mint would give the same values
	Tags     []string `json:"tags"`
	IssuedAt int64    `json:"issued_at"`         // Unix seconds
	Expires  int64    `json:"expires"`           // Unix seconds
	Fetched  bool     `json:"fetched,omitempty"` // its user gets a new credential by itself, such as from the plane, if a server refuses this one

	// Contract is the stored version or built-in name of the contract whose permissions the credential carries, if any.
	Contract string         `json:"contract,omitempty"`
	Values   map[string]any `json:"values,omitempty"` // the parameters of a minted credential
	Placed   string         `json:"placed,omitempty"` // the name of the account that mint was asked for, if any

	KeyReused bool `json:"-"` // the user key existed before; only RecordIssued reads this
}

// completeFile marks a space that has recorded every credential since its creation.
const completeFile = "complete"

// BeginIssued marks a new space as having a record of every credential that it issues.
func (d *Dir) BeginIssued(space string) error {
	if err := checkName("space", space); err != nil {
		return err
	}
	_, err := d.write(filepath.Join(issuedRel(space), completeFile), nil)
	return err
}

// IssuedComplete reports whether a space has recorded every credential that it ever issued.
func (d *Dir) IssuedComplete(space string) (bool, error) {
	return d.exists(filepath.Join(issuedRel(space), completeFile))
}

func issuedRel(space string) string { return filepath.Join("issued", space) }

// RecordIssued stores a record of each credential. It needs no lock, because each record has its own file. It also deletes the expired records,
// but at most once a minute in a directory that a [Cache] has opened.
func (d *Dir) RecordIssued(space string, now time.Time, all ...Issued) error {
	if err := checkName("space", space); err != nil {
		return err
	}
	list := make([]files.File, len(all))
	for n, i := range all {
		if !nkeys.IsValidPublicUserKey(i.User) {
			return fmt.Errorf("%q is not a public user key", i.User)
		}
		text, err := json.Marshal(i)
		if err != nil {
			return fmt.Errorf("record of %s: %w", i.User, err)
		}
		name := fmt.Sprintf("%010d-%s%s", i.Expires, i.User, issuedSuffix)
		if i.KeyReused { // another credential of the key may expire in the same second
			name = fmt.Sprintf("%010d-%08x-%s%s", i.Expires, crc32.ChecksumIEEE(text), i.User, issuedSuffix)
		}
		list[n] = files.File{Path: d.join(filepath.Join(issuedRel(space), name)), Data: text}
	}
	if err := d.mkdir(issuedRel(space)); err != nil {
		return err
	}
	if err := cmp.Or(files.ReplaceAll(list)...); err != nil {
		return err
	}
	if !d.cache.sweepDue(space, now) {
		return nil
	}
	return d.dropIssued(space, func(_ string, expires int64) bool { return expires < now.Unix() })
}

// RewriteIssued calls edit with the record of each minted credential, and stores the result if edit changed the profile.
func RewriteIssued(d *Dir, space string, edit func(Issued) Issued) error {
	names, err := d.list(issuedRel(space))
	for _, name := range names {
		if _, isRecord := issuedExpiry(name); !isRecord {
			continue
		}
		var i Issued
		rel := filepath.Join(issuedRel(space), name)
		there, err := d.readJSON(rel, &i)
		next := edit(i)
		if there && next.Profile != i.Profile { // there is false after an error
			err = d.writeJSON(rel, next)
		}
		if err != nil {
			return err
		}
	}
	return err
}

// DropEarlier deletes each user's records that expire before the user's record in kept. A killed run never handed out those credentials.
func (d *Dir) DropEarlier(space string, kept []Issued) error {
	last := map[string]int64{}
	for _, i := range kept {
		last[i.User] = i.Expires
	}
	return d.dropIssued(space, func(user string, expires int64) bool { return expires < last[user] })
}

func (d *Dir) dropIssued(space string, drop func(user string, expires int64) bool) error {
	names, err := d.list(issuedRel(space))
	if err != nil {
		return err
	}
	for _, n := range names {
		if expires, ok := issuedExpiry(n); ok && drop(issuedUser(n), expires) {
			if err := files.Remove(d.join(filepath.Join(issuedRel(space), n))); err != nil {
				return fmt.Errorf("record: %w", err)
			}
		}
	}
	return nil
}

// issuedExpiry parses the expiry from a record's file name.
func issuedExpiry(file string) (expires int64, ok bool) {
	at, _, ok := strings.Cut(strings.TrimSuffix(file, issuedSuffix), "-")
	if !ok || !strings.HasSuffix(file, issuedSuffix) || strings.HasPrefix(file, files.TmpPrefix) {
		return 0, false
	}
	expires, err := strconv.ParseInt(at, 10, 64)
	return expires, err == nil
}

// issuedUser returns the user key in a record's file name.
func issuedUser(file string) string {
	return strings.TrimSuffix(file[strings.LastIndex(file, "-")+1:], issuedSuffix)
}

// Issued returns the records of a space's unexpired credentials: first the listed users' records, then the others by expiry and user.
// If a file is damaged, it returns the other records with an [ErrDamaged].
func (d *Dir) Issued(space string, now time.Time) ([]Issued, error) {
	records, _, err := IssuedAndUnread(d, space, now)
	return records, err
}

// IssuedAndUnread is like [Dir.Issued]. It also returns the user keys of the damaged files in issued/, which their names give.
func IssuedAndUnread(d *Dir, space string, now time.Time) (records []Issued, unread []string, err error) {
	if err := checkName("space", space); err != nil {
		return nil, nil, err
	}
	names, err := d.list(issuedRel(space))
	if err != nil {
		return nil, nil, err
	}
	records = []Issued{}
	listedUsers, damage := d.Roster(space)
	if damage == nil {
		records = append(records, slices.DeleteFunc(listedUsers.Records(), func(i Issued) bool { return i.Expires < now.Unix() })...)
	} else if !errors.Is(damage, ErrDamaged) {
		return nil, nil, damage
	}
	for _, n := range names {
		expires, ok := issuedExpiry(n)
		if !ok || expires < now.Unix() {
			continue
		}
		rel := filepath.Join(issuedRel(space), n)
		var i Issued
		there, err := d.readJSON(rel, &i)
		if there && (i.User != issuedUser(n) || i.Expires != expires) {
			err = fmt.Errorf("%s: the record of user %s does not match the name of the file", d.join(rel), i.User)
		}
		if err != nil {
			unread = append(unread, issuedUser(n))
			damage = cmp.Or(damage, exit.Failed(damageError{fmt.Errorf("the record of a credential cannot be read: %w", err)},
				"repair the file, or copy it from a backup; or run cotalctl revoke "+show.Arg(issuedUser(n))+", and then delete the file"))
		} else if there { // a record that is not there has expired, and was just deleted
			records = append(records, i)
		}
	}
	return records, unread, damage
}
