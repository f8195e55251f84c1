package trust

import (
	"errors"
	"path/filepath"
)

const restoringFile = "restoring.json"

// Stages of a restore, in their order.
const (
	RestoreFiles   = iota // no stream was touched
	RestoreStreams        // every stream of the accounts is the restore's own
	RestoreProven
	RestoreOpening // clients may have been let in
)

// Restoring notes how far the restore of a space has come. It is written before the mark Away, and counts only while that is its own.
type Restoring struct {
	Backup string   `json:"backup"`
	Mark   string   `json:"mark"`
	Stage  int      `json:"stage"`
	Done   []string `json:"done"` // parts of the backup whose streams are back

	Before *SpaceInfo `json:"before,omitempty"` // the record, where the directory had the space
	Keep   bool       `json:"keep,omitempty"`   // and in a state that is no older than the backup
	Seeds  []string   `json:"seeds,omitempty"`  // public keys of those that it did not have
}

func restoringRel(space string) string { return filepath.Join("spaces", space, restoringFile) }

// Restoring is the unfinished restore of a space, or nil.
func (d *Dir) Restoring(space string) (*Restoring, error) {
	info, err := d.Space(space)
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var r Restoring
	if there, err := d.readNote(restoringRel(space), &r); !there || err != nil || r.Mark != info.Away {
		return nil, err
	}
	return &r, nil
}

// NoteRestoring writes the note; nil removes it.
func (d *Dir) NoteRestoring(space string, r *Restoring) error {
	if err := checkName("space", space); err != nil {
		return err
	}
	if r == nil {
		return d.removeFile(restoringRel(space))
	}
	return d.writeNote(restoringRel(space), r)
}

// NoteRestored replaces the note of a restore that has ended with one that only names its backup.
func (d *Dir) NoteRestored(space, backup string) error {
	return d.NoteRestoring(space, &Restoring{Backup: backup, Mark: "it was restored", Stage: RestoreOpening})
}

// RestoredFrom names the backup of the last restore of a space, if that came as far as to let clients in.
func (d *Dir) RestoredFrom(space string) (string, error) {
	var r Restoring
	if _, err := d.readNote(restoringRel(space), &r); err != nil || r.Stage != RestoreOpening {
		return "", err
	}
	return r.Backup, nil
}

// DropUnpacked removes a space that a restore brought into the directory. Its record goes last, so that a killed run can be repeated.
func (d *Dir) DropUnpacked(space string, r *Restoring) error {
	if !d.held.Load() {
		return ErrNotLocked
	}
	folder := filepath.Join("spaces", space)
	files, err := d.list(folder)
	for _, name := range files {
		if name != spaceFile && name != restoringFile {
			err = errors.Join(err, d.remove(filepath.Join(folder, name)))
		}
	}
	for _, public := range r.Seeds {
		err = errors.Join(err, d.DropSigningKey(public))
	}
	if err = errors.Join(err, d.remove(issuedRel(space))); err == nil && d.CopiedFrom() == "" {
		_, _, err = d.WriteServerConfig(d.ConfigOptions())
	}
	if err != nil {
		return err
	}
	return d.remove(spaceRel(space), folder)
}
