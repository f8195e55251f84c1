package keydir

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/nats-io/nkeys"
)

// The folder for the new system credentials during a rotation, and the new rescue credential in it.
const (
	nextCreds  = "creds.next"
	nextRescue = nextCreds + "/rescue"
)

// systemNote records a rotation of the system account's signing key.
type systemNote struct {
	New   string   `json:"new"`
	Creds []string `json:"creds"` // names of the credentials minted with the new key
}

func systemNoteRel() string { return systemFile + rotatingSuffix }

// SystemNext returns the system account's new signing key during a rotation, and otherwise "".
func (d *Dir) SystemNext() (string, error) {
	var note systemNote
	_, err := d.readNote(systemNoteRel(), &note)
	return note.New, err
}

// StageSystem mints all system credentials with a new signing key into creds.next, discards the key's seed, and adds the key to the system
// account. It resumes a killed rotation if the account already has the new key. Otherwise that key's seed is lost, and it starts over.
func (d *Dir) StageSystem(o Options) error {
	var note systemNote
	begun, err := d.readNote(systemNoteRel(), &note)
	if err != nil {
		return err
	}
	if begun && d.system.SigningKeys.Contains(note.New) {
		return nil
	}
	if !d.writable() {
		return ErrNotLocked
	}
	if err := d.remove(nextCreds); err != nil {
		return err
	}
	signer, signing, err := newKey(nkeys.PrefixByteAccount, o.Rand)
	if err != nil {
		return err
	}
	defer signer.Wipe()
	files, err := o.MintSystem(SystemIssuer{Account: d.system.Subject, Key: signer})
	if err != nil {
		return fmt.Errorf("system credentials: %w", err)
	}
	note = systemNote{New: signing, Creds: slices.Sorted(maps.Keys(files))}
	if err := d.writeNote(systemNoteRel(), note); err != nil {
		return err
	}
	for _, name := range note.Creds {
		if err := checkName("system credential", name); err != nil {
			return err
		}
		if _, err := d.write(filepath.Join(nextCreds, name+credsSuffix), files[name]); err != nil {
			return err
		}
	}
	rescue, err := mintRescue(SystemIssuer{d.system.Subject, signer}, o)
	if err == nil {
		_, err = d.write(nextRescue, rescue)
	}
	if err != nil {
		return err
	}
	return d.signSystem(o.Now, append(d.SystemSigners(), signing))
}

// StagedCreds returns the absolute path of a staged system credential, or of the current one if none is staged.
func (d *Dir) StagedCreds(name string) (string, error) {
	if err := checkName("credential", name); err != nil {
		return "", err
	}
	rel := filepath.Join(nextCreds, name+credsSuffix)
	if there, err := d.exists(rel); err != nil || !there {
		return d.Creds("", name)
	}
	return d.join(rel), nil
}

// AdoptSystem replaces the system credentials with the staged ones, and deletes those that were not minted again. The old ones stay valid
// until DropSystem.
func (d *Dir) AdoptSystem() error {
	var note systemNote
	begun, err := d.readNote(systemNoteRel(), &note)
	if !begun || err != nil || d.systemDropped(note) {
		return err
	}
	for _, name := range note.Creds {
		data, err := d.readFile(filepath.Join(nextCreds, name+credsSuffix))
		if err != nil {
			return err
		}
		if _, err := d.write(filepath.Join("creds", name+credsSuffix), data); err != nil {
			return err
		}
	}
	rescue, err := d.readFile(nextRescue)
	if err == nil {
		_, err = d.write(rescueFile, rescue)
		err = errors.Join(err, d.remove(formerFile))
	}
	if err != nil && !errors.Is(err, ErrNotFound) { // an older release began the rotation
		return err
	}
	names, err := d.ListCreds("")
	if err != nil {
		return err
	}
	for _, name := range names {
		if !slices.Contains(note.Creds, name) {
			if err := d.removeFile(filepath.Join("creds", name+credsSuffix)); err != nil {
				return err
			}
		}
	}
	return nil
}

// DropSystem removes all signing keys but the new one from the system account.
func (d *Dir) DropSystem(now time.Time) error {
	var note systemNote
	begun, err := d.readNote(systemNoteRel(), &note)
	if !begun || err != nil || d.systemDropped(note) {
		return err
	}
	if !d.system.SigningKeys.Contains(note.New) {
		return errors.New("system account: it does not name the new signing key")
	}
	return d.signSystem(now, []string{note.New})
}

// systemDropped reports whether the new signing key is the only one.
func (d *Dir) systemDropped(note systemNote) bool {
	return slices.Equal(d.SystemSigners(), []string{note.New})
}

// EndSystem removes the files of a rotation. Call it once every server has the last JWT.
func (d *Dir) EndSystem() error {
	if !d.writable() {
		return ErrNotLocked
	}
	if err := d.remove(nextCreds); err != nil {
		return err
	}
	return d.removeFile(systemNoteRel())
}

// signSystem gives the system account exactly these signing keys, so a rotation also removes its scoped keys.
func (d *Dir) signSystem(now time.Time, signers []string) error {
	c := newSystem(d.system.Subject, signers...)
	c.Revocations = d.system.Revocations
	return d.WriteSystem(c, now)
}
