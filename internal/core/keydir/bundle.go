package keydir

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/signer"
)

// Bundle contains all files of one space, including seeds.
type Bundle struct {
	Info     SpaceInfo         `json:"record"`
	Accounts map[string]string `json:"accounts"` // JWTs, by [AccountID]
	Seeds    map[string][]byte `json:"seeds"`    // by public key; for a key in an ssh-agent, the reference to it
	Files    map[string][]byte `json:"files"`    // other files below spaces/NAME, by slash-separated path
	Issued   map[string][]byte `json:"issued"`   // files below issued/NAME
}

// payloadFile is the entry of Bundle.Files that holds the max_payload. It is no lock: the suffix makes [isRecordFile] skip it in every release, so
// that a later backup does not carry an old value.
const payloadFile = "max-payload.lock"

// NoteMaxPayload records the max_payload of the servers that a bundle comes from.
func NoteMaxPayload(b *Bundle, bytes int) { b.Files[payloadFile] = []byte(strconv.Itoa(bytes)) }

// MaxPayload returns the limit that [NoteMaxPayload] recorded, or 0 if it is not known.
func (b *Bundle) MaxPayload() int {
	limit, _ := strconv.Atoi(string(b.Files[payloadFile]))
	return limit
}

// Bundle reads a space. It includes only the seeds that the space's accounts name, never the operator's or the system account's seeds.
func (d *Dir) Bundle(space string) (*Bundle, error) {
	b, err := d.bundle(space)
	if err != nil {
		return nil, err
	}
	if b.Info, err = d.Space(space); err != nil {
		return nil, err
	}
	b.Info.Away = "" // a move or restore that is under way concerns only this directory
	for _, id := range sorted.Keys(b.Accounts) {
		if err := d.bundleSeeds(b, space, id); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// bundle reads a space's accounts and records, but not its seeds or space.yaml.
func (d *Dir) bundle(space string) (*Bundle, error) {
	b := &Bundle{Accounts: map[string]string{}, Seeds: map[string][]byte{}}
	ids, err := d.AccountIDs(space)
	if err != nil {
		return nil, err
	}
	var filesErr, issuedErr error
	b.Files, filesErr = d.readTree(filepath.Join("spaces", space))
	b.Issued, issuedErr = d.readTree(issuedRel(space))
	if err := errors.Join(filesErr, issuedErr); err != nil {
		return nil, err
	}
	maps.DeleteFunc(b.Files, func(name string, _ []byte) bool { return name == spaceFile || staysInDirectory(name) })
	for _, id := range ids {
		if err := d.bundleAccount(b, space, id); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// staysInDirectory reports whether a file of a space is neither put into a bundle nor taken from one.
func staysInDirectory(name string) bool { return KindOf(name).Rule == Stays }

// bundleAccount moves an account's JWT from b.Files to b.Accounts, and adds its merge state to b.Files.
func (d *Dir) bundleAccount(b *Bundle, space, id string) error {
	a, err := d.Account(space, id)
	if err != nil {
		return err
	}
	file := filepath.Base(accountRel(space, id))
	delete(b.Files, file)
	b.Accounts[id] = a.JWT
	b.Files[file+mergedSuffix], err = json.Marshal(mergeRecord{mergeState: a.state})
	return err
}

func (d *Dir) bundleSeeds(b *Bundle, space, id string) error {
	a, err := d.Account(space, id)
	if err != nil {
		return err
	}
	keys := append(a.Claims.SigningKeys.Keys(), a.Public)
	if r, err := d.Rotation(space, id); err != nil {
		return err
	} else if r != nil {
		keys = append(keys, r.Old, r.New)
	}
	for _, public := range keys {
		if public == d.SystemAccount() || slices.Contains(d.SystemSigners(), public) {
			continue
		}
		seed, err := d.readFile(keyPath(public))
		switch {
		case err == nil:
			b.Seeds[public] = seed
		case public == a.Signing || !errors.Is(err, ErrNotFound): // other seeds may be absent: a service or another program has them
			return fmt.Errorf("key of account %s: %w", a.Name, err)
		}
	}
	return nil
}

// readTree reads the regular files below a folder, except temporary and lock files.
func (d *Dir) readTree(rel string) (map[string][]byte, error) {
	out := map[string][]byte{}
	err := filepath.WalkDir(d.join(rel), func(at string, e fs.DirEntry, err error) error {
		if err == nil && isRecordFile(e) {
			var data []byte
			if data, err = readRegular(at); err == nil {
				out[filepath.ToSlash(strings.TrimPrefix(at, d.join(rel)+string(filepath.Separator)))] = data
			}
		}
		if errors.Is(err, fs.ErrNotExist) { // an expired record was just deleted
			return nil
		}
		return err
	})
	return out, err
}

// isRecordFile reports whether a file holds data of the space, and is neither a lock nor a leftover of a write or an editor.
func isRecordFile(e fs.DirEntry) bool {
	leftover := isTemp(e.Name()) || source.Junk(e.Name())
	return e.Type().IsRegular() && !leftover && !strings.HasSuffix(e.Name(), ".lock")
}

// Check refuses a bundle that would write anything but its own space's files and account keys.
func (b *Bundle) Check(space string) error {
	errs := []error{b.Info.check()}
	for id, token := range b.Accounts {
		_, err := jwt.DecodeAccountClaims(token)
		errs = append(errs, checkAccount(space, id), err)
	}
	if b.Accounts[""] == "" {
		errs = append(errs, errors.New("the space's own account is missing"))
	}
	for public, seed := range b.Seeds {
		got := ""                                                  // the public key that the seed really belongs to
		if _, err := signer.Referenced(seed, public); err == nil { // not a seed, but a reference to this key in an ssh-agent
			got = public
		} else if key, err := nkeys.FromSeed([]byte(strings.TrimSpace(string(seed)))); err == nil {
			got, _ = key.PublicKey()
		}
		if got != public || !nkeys.IsValidPublicAccountKey(public) {
			errs = append(errs, fmt.Errorf("key %q is not an account key with a matching seed", public))
		}
	}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(b.Files)), slices.Collect(maps.Keys(b.Issued))) {
		inside := filepath.IsLocal(name) && path.Clean(name) == name
		reserved := name == spaceFile || name == restoringFile
		if !inside || reserved {
			errs = append(errs, fmt.Errorf("file %q does not belong to the space", name))
		}
	}
	return errors.Join(errs...)
}

// Unpack is the released form of [UnpackJoined]. With keep, the directory has the whole space, and its version wins over the bundle's. Without
// keep, the directory must have no part of the space.
func (d *Dir) Unpack(space string, b *Bundle, keep bool) error {
	return UnpackJoined(d, space, b, &Restoring{Keep: keep}, time.Time{})
}

// UnpackJoined writes a bundle's keys, files and accounts, but not space.yaml. If the directory has the space too, the two versions are joined:
// the accounts get the revocations of both, and [KindOf] has the rules for the files. The directory's operator signs the accounts.
func UnpackJoined(d *Dir, space string, b *Bundle, progress *Restoring, now time.Time) error {
	directoryWins := progress.Keep // over the bundle, where both have a version
	if err := d.joinSeeds(space, b, directoryWins); err != nil {
		return err
	}
	needsRecords := !directoryWins || progress.Partial // Partial: the directory may lack records that the bundle has
	if needsRecords {
		if err := cmp.Or(d.joinIssued(space, b.Issued, directoryWins), d.joinFolder(space, b, directoryWins, now)); err != nil {
			return err
		}
	}
	listedUsers, err := d.Roster(space)
	if err != nil {
		return err
	}
	for _, id := range sorted.Keys(b.Accounts) {
		if err := d.unpackAccount(space, id, b.Accounts[id], directoryWins, listedUsers); err != nil {
			return err
		}
	}
	return nil
}

// joinSeeds writes a bundle's seeds. If the directory's version wins, it writes only the missing seeds of keys that the directory trusts.
func (d *Dir) joinSeeds(space string, b *Bundle, directoryWins bool) error {
	var trusted map[string]bool
	if directoryWins {
		own, err := d.bundle(space)
		if err != nil {
			return err
		}
		trusted = own.Signers()
	}
	for _, public := range sorted.Keys(b.Seeds) {
		had, err := d.HasSeed(public)
		missing := trusted[public] && !had
		wanted := missing || !directoryWins
		if err == nil && wanted {
			_, err = d.write(keyPath(public), b.Seeds[public])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// joinIssued writes a bundle's records of credentials. If the directory wins, it replaces no record, and does not mark the records as complete.
func (d *Dir) joinIssued(space string, records map[string][]byte, directoryWins bool) error {
	have, err := d.list(issuedRel(space))
	if err != nil {
		return err
	}
	if directoryWins {
		records = maps.Clone(records)
		for _, name := range append(have, completeFile) {
			delete(records, name)
		}
	}
	return d.writeTree(issuedRel(space), records)
}

// joinFolder joins the files of a space with those of a bundle. It writes the files that change, and removes the files that the result lacks.
func (d *Dir) joinFolder(space string, b *Bundle, directoryWins bool, now time.Time) error {
	folder := filepath.Join("spaces", space)
	own, err := d.readTree(folder)
	if err != nil {
		return err
	}
	winner, other := b.Files, own
	if directoryWins {
		winner, other = other, winner
	}
	joined, err := joinFiles(winner, other, now)
	if err != nil {
		return err
	}
	var gone []string
	for _, name := range sorted.Keys(own) {
		if text, stays := joined[name]; !stays && name != spaceFile {
			gone = append(gone, filepath.Join(folder, filepath.FromSlash(name)))
		} else if bytes.Equal(text, own[name]) { // unchanged, so it need not be written
			delete(joined, name)
		}
	}
	maps.DeleteFunc(joined, func(name string, _ []byte) bool { return staysInDirectory(name) })
	if err := d.writeTree(folder, joined); err != nil {
		return err
	}
	return d.remove(gone...)
}

// unpackAccount writes one account of a bundle. If the directory has the account too, one version wins, and the other adds its revocations and
// its removals of signing keys.
func (d *Dir) unpackAccount(space, id, bundled string, directoryWins bool, listedUsers *Roster) error {
	stored, err := d.Account(space, id)
	if errors.Is(err, ErrNotFound) { // only the bundle has the account, so its JWT stands for both versions
		return d.writeJoinedAccount(space, id, nil, bundled, bundled, nil)
	} else if err != nil {
		return err
	}
	winner, loser := bundled, stored.JWT
	if directoryWins {
		winner, loser = loser, winner
	}
	winnerClaims, err := jwt.DecodeAccountClaims(winner)
	if err != nil {
		return err
	}
	loserClaims, err := jwt.DecodeAccountClaims(loser)
	if err != nil {
		return err
	}
	revocations := []jwt.RevocationList{
		stored.withoutCovered(loserClaims.Revocations, winnerClaims.Revocations),
		listedUsers.missingRevocations(winnerClaims),
	}
	return d.writeJoinedAccount(space, id, stored, winner, loser, revocations)
}

// writeJoinedAccount signs and stores the JWT winner, with further revocations and without the signing keys that the JWT loser has removed.
// stored is the account that it replaces, or nil.
func (d *Dir) writeJoinedAccount(space, id string, stored *Account, winner, loser string, revocations []jwt.RevocationList) error {
	joined, err := tokenEntries(winner)
	if err != nil {
		return err
	}
	if err := joined.removeUntrusted(nil, loser); err != nil {
		return err
	}
	for _, list := range revocations {
		joined.revoke(list)
	}
	issued := time.Unix(lastIssued(winner, loser), 0)
	token, err := d.signEntries(joined.revised(revisionOf(winner)), Date{Time: issued}) // the winner's revision stays
	if err != nil {
		return err
	}
	if stored != nil && stored.JWT != token { // servers may still have the replaced JWT, so remember it
		if err := d.writeMerged(stored, stored.nextState(nil)); err != nil {
			return err
		}
	}
	_, err = d.write(accountRel(space, id), []byte(token))
	return err
}

// writeTree writes files below a folder. It groups the syncs, because there is a record for every credential.
func (d *Dir) writeTree(rel string, list map[string][]byte) error {
	if !d.writable() {
		return ErrNotLocked
	}
	var all []files.File
	for _, name := range slices.Sorted(maps.Keys(list)) {
		to := filepath.Join(rel, filepath.FromSlash(name))
		if err := d.mkdir(filepath.Dir(to)); err != nil {
			return err
		}
		all = append(all, files.File{Path: d.join(to), Data: list[name]})
	}
	if err := cmp.Or(files.ReplaceAll(all)...); err != nil {
		return err
	}
	return d.wrote(rel)
}

// SignersReady fails if an unscoped signing key of the space belongs in an ssh-agent, and is not there. A restore needs those keys to log in.
func (b *Bundle) SignersReady() error {
	for _, id := range slices.Sorted(maps.Keys(b.Accounts)) {
		claims, err := jwt.DecodeAccountClaims(b.Accounts[id])
		if err != nil {
			return err
		}
		for _, public := range slices.Sorted(maps.Keys(claims.SigningKeys)) {
			key, err := signer.Referenced(b.Seeds[public], public)
			if err != nil || claims.SigningKeys[public] != nil { // the key is in a file, or is a scoped key
				continue
			}
			if err := key.Ready(); err != nil {
				return fmt.Errorf("signing key of account %s: %w", claims.Name, err)
			}
		}
	}
	return nil
}
