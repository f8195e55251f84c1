package keydir

import (
	"errors"
	"path/filepath"
)

const restoringFile = "restoring.json"

// Stages of a restore, in their order.
const (
	RestoreFiles   = iota // no stream was touched
	RestoreStreams        // the accounts contain only streams that the restore created
	RestoreProven         // the streams are restored and verified
	RestoreOpening        // clients may have been let in
)

// Restoring records the progress of a restore. A restore first writes this record, and then marks the space as not served by setting
// SpaceInfo.Away to Mark. So the record describes an unfinished restore only while Away equals Mark.
type Restoring struct {
	Backup string   `json:"backup"`
	Mark   string   `json:"mark"` // the text that this restore puts into SpaceInfo.Away
	Stage  int      `json:"stage"`
	Done   []string `json:"done"` // backup parts whose streams are restored

	Before  *SpaceInfo `json:"before,omitempty"`  // the earlier record, if the directory had the space
	Keep    bool       `json:"keep,omitempty"`    // the directory's version wins over the backup's version
	Partial bool       `json:"partial,omitempty"` // with Keep: the directory may lack records that the backup has
	Seeds   []string   `json:"seeds,omitempty"`   // public keys of the seeds that the restore added

	EndCredentials bool `json:"end_credentials,omitempty"` // a run of this restore asked to revoke all earlier credentials
}

func restoringRel(space string) string { return filepath.Join("spaces", space, restoringFile) }

// Restoring returns the progress of a space's unfinished restore, or nil if there is none.
func (d *Dir) Restoring(space string) (*Restoring, error) {
	info, err := d.Space(space)
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var r Restoring
	if there, err := d.readJSON(restoringRel(space), &r); !there || err != nil {
		return nil, err
	}
	if r.Mark != info.Away { // that restore has finished, or never began
		return nil, nil
	}
	return &r, nil
}

// NoteRestoring stores the progress of a space's restore. If r is nil, it removes the stored progress.
func (d *Dir) NoteRestoring(space string, r *Restoring) error {
	if err := checkName("space", space); err != nil {
		return err
	}
	if r == nil {
		return d.removeFile(restoringRel(space))
	}
	return d.writeJSON(restoringRel(space), r)
}

// NoteRestored replaces the stored progress of a finished restore with just the id of its backup, for [Dir.RestoredFrom].
// The mark is a text that SpaceInfo.Away never has, so [Dir.Restoring] finds no unfinished restore.
func (d *Dir) NoteRestored(space, backup string) error {
	return d.NoteRestoring(space, &Restoring{Backup: backup, Mark: "it was restored", Stage: RestoreOpening})
}

// RestoredFrom returns the backup id of the space's last restore, if that restore got as far as admitting clients.
func (d *Dir) RestoredFrom(space string) (string, error) {
	var r Restoring
	if _, err := d.readJSON(restoringRel(space), &r); err != nil || r.Stage != RestoreOpening {
		return "", err
	}
	return r.Backup, nil
}

// DropUnpacked removes a space that a restore brought into the directory. It removes space.yaml last, so that a killed run can be repeated.
func (d *Dir) DropUnpacked(space string, r *Restoring) error {
	if !d.writable() {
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
	err = errors.Join(err, d.remove(issuedRel(space)))
	if err == nil && d.CopiedFrom() == "" { // in a copied directory, only server.conf names the old location
		_, _, err = d.WriteServerConfig(d.ConfigOptions())
	}
	if err != nil {
		return err
	}
	return d.remove(spaceRel(space), folder)
}
