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

// A rotation of the system account's signing key has four steps: StageSystem, AdoptSystem, DropSystem and EndSystem.

// The folder for the new system credentials during a rotation, and the new rescue credential in it.
const (
	nextCreds  = "creds.next"
	nextRescue = nextCreds + "/rescue"
)

// systemRotation records a rotation of the system account's signing key.
type systemRotation struct {
	New   string   `json:"new"`
	Creds []string `json:"creds"` // names of the credentials minted with the new key
}

func systemRotationRel() string { return systemFile + rotatingSuffix }

// SystemNext returns the system account's new signing key during a rotation, and otherwise "".
func (d *Dir) SystemNext() (string, error) {
	var rotation systemRotation
	_, err := d.readJSON(systemRotationRel(), &rotation)
	return rotation.New, err
}

// StageSystem mints all system credentials with a new signing key into creds.next, discards the key's seed, and adds the key to the system
// account. It resumes a killed rotation if the account already has the new key. Otherwise that key's seed is lost, and it starts over.
func (d *Dir) StageSystem(o Options) error {
	var rotation systemRotation
	begun, err := d.readJSON(systemRotationRel(), &rotation)
	if err != nil {
		return err
	}
	if begun && d.system.SigningKeys.Contains(rotation.New) {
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
	rotation = systemRotation{New: signing, Creds: slices.Sorted(maps.Keys(files))}
	if err := d.writeJSON(systemRotationRel(), rotation); err != nil {
		return err
	}
	for _, name := range rotation.Creds {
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
		return d.Creds(noSpace, name)
	}
	return d.join(rel), nil
}

// AdoptSystem installs the staged system credentials, and deletes all other files in creds/. The old credentials stay valid until DropSystem.
func (d *Dir) AdoptSystem() error {
	var rotation systemRotation
	begun, err := d.readJSON(systemRotationRel(), &rotation)
	if err != nil || !begun {
		return err
	}
	if d.oldSystemKeysDropped(rotation) { // an earlier run has done this step and the next
		return nil
	}
	for _, name := range rotation.Creds {
		data, err := d.readFile(filepath.Join(nextCreds, name+credsSuffix))
		if err != nil {
			return err
		}
		if _, err := d.write(filepath.Join("creds", name+credsSuffix), data); err != nil {
			return err
		}
	}
	rescue, err := d.readFile(nextRescue) // it is missing if an older release began the rotation
	if err == nil {
		_, err = d.write(rescueFile, rescue)
		err = errors.Join(err, d.remove(formerFile))
	}
	if err != nil && !errors.Is(err, ErrNotFound) {
		return err
	}
	names, err := d.ListCreds(noSpace)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !slices.Contains(rotation.Creds, name) {
			if err := d.removeFile(filepath.Join("creds", name+credsSuffix)); err != nil {
				return err
			}
		}
	}
	return nil
}

// DropSystem removes all signing keys but the new one from the system account.
func (d *Dir) DropSystem(now time.Time) error {
	var rotation systemRotation
	begun, err := d.readJSON(systemRotationRel(), &rotation)
	if err != nil || !begun {
		return err
	}
	if d.oldSystemKeysDropped(rotation) {
		return nil
	}
	if !d.system.SigningKeys.Contains(rotation.New) {
		return errors.New("system account: it does not name the new signing key")
	}
	return d.signSystem(now, []string{rotation.New})
}

// oldSystemKeysDropped reports whether the new signing key is the only one.
func (d *Dir) oldSystemKeysDropped(rotation systemRotation) bool {
	return slices.Equal(d.SystemSigners(), []string{rotation.New})
}

// EndSystem removes the files of a rotation. Call it once every server has the last JWT.
func (d *Dir) EndSystem() error {
	if !d.writable() {
		return ErrNotLocked
	}
	if err := d.remove(nextCreds); err != nil {
		return err
	}
	return d.removeFile(systemRotationRel())
}

// signSystem stores the system account with exactly these signing keys, so a rotation also removes its scoped keys. It keeps the revocations.
func (d *Dir) signSystem(now time.Time, signers []string) error {
	c := newSystem(d.system.Subject, signers...)
	c.Revocations = d.system.Revocations
	return d.WriteSystem(c, now)
}
