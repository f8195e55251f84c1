package keydir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
)

// LogSchema identifies the format of a log line.
const LogSchema = "cotalctl/log/v1"

// Events of a space's log. Package changelog has the others.
const (
	LogSkipDoctor   = "skip-doctor"   // the command ran without the doctor, which checks the running servers
	LogDoctorPassed = "doctor-passed" // the servers met every minimum requirement
	LogUnledgered   = "unledgered"    // a credential was issued, but the space's plane has not entered it in its ledger of credentials
	LogRepair       = "repair"        // a credential for repairs was issued
)

// LogFile is the name of the log in the folder of a space or policy.
const LogFile = "log.jsonl"

// maxLogLine limits the bytes of a LogEntry, including the newline.
const maxLogLine = 4096

// LogEntry is a line of a space's log. It contains no seed, JWT or URL user information.
type LogEntry struct {
	Schema   string     `json:"schema"` // LogSchema
	Time     string     `json:"time"`   // RFC 3339, UTC
	Command  string     `json:"command"`
	Event    string     `json:"event"`
	Server   string     `json:"server"`             // URLs that were connected to
	User     string     `json:"user,omitempty"`     // public key of the credential that was minted
	Reason   string     `json:"reason,omitempty"`   // set for LogSkipDoctor, LogUnledgered and LogRepair
	Skipped  []string   `json:"skipped,omitempty"`  // the check ids; set for LogSkipDoctor
	Servers  int        `json:"servers,omitempty"`  // how many servers answered; set for LogDoctorPassed
	Versions []string   `json:"versions,omitempty"` // the servers' versions; set for LogDoctorPassed
	Floors   *LogFloors `json:"floors,omitempty"`   // set for LogDoctorPassed
	By       string     `json:"by,omitempty"`       // set for LogRepair
}

// LogFloors are the minimum requirements that the servers met. A zero field was not checked.
type LogFloors struct {
	Version     string `json:"version"`
	ControlLine int    `json:"max_control_line"` // bytes
	Payload     int    `json:"max_payload"`      // bytes
}

func logRel(space string) string { return filepath.Join("spaces", space, LogFile) }

// LogSize returns the size of a space's log, which only grows. It returns 0 if the space has no log.
func LogSize(d *Dir, space string) int64 {
	info, err := os.Stat(d.join(logRel(space)))
	if err != nil {
		return 0
	}
	return info.Size()
}

// AppendLog adds lines to the log of a space and syncs them, creating the space's folder if needed. It needs no lock, because it
// appends with a single write. A partial line from a killed process is kept and ended with a newline.
func (d *Dir) AppendLog(space string, now time.Time, entries ...LogEntry) error {
	if err := checkName("space", space); err != nil || len(entries) == 0 {
		return err
	}
	var lines bytes.Buffer
	enc := json.NewEncoder(&lines)
	enc.SetEscapeHTML(false)
	for _, e := range entries {
		e.Schema, e.Time = LogSchema, now.UTC().Format(time.RFC3339)
		before := lines.Len()
		if err := enc.Encode(e); err != nil {
			return fmt.Errorf("log of space %s: %w", space, err)
		}
		if size := lines.Len() - before; size > maxLogLine {
			return fmt.Errorf("log of space %s: the line has %d bytes, but the limit is %d", space, size, maxLogLine)
		}
	}
	rel := logRel(space)
	if err := d.mkdir(filepath.Dir(rel)); err != nil {
		return err
	}
	if err := AppendLines(d.join(filepath.Dir(rel)), lines.Bytes()); err != nil {
		return err
	}
	return d.wrote(rel)
}

// AppendLines adds encoded entries to the log in a folder.
func AppendLines(folder string, lines []byte) error {
	path := filepath.Join(folder, LogFile)
	err := files.MkdirAll(folder)
	if err == nil {
		err = appendSynced(path, lines)
	}
	if err != nil {
		return exit.WithHint(fmt.Errorf("log %s: %w", path, files.WithoutPath(err)),
			"check free space and permissions, then run it again: no change is made without a log entry")
	}
	return nil
}

// appendSynced appends and syncs line. If the file ends in a partial line, it adds a newline first.
func appendSynced(path string, line []byte) error {
	info, err := os.Lstat(path)
	isNew := errors.Is(err, fs.ErrNotExist)
	switch {
	case isNew: // OpenFile creates it
	case err != nil:
		return err
	case !info.Mode().IsRegular(): // a pipe would block, and a symlink could point anywhere
		return fmt.Errorf("it is not a regular file (mode %s)", info.Mode().Type())
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, files.FileMode)
	if err != nil {
		return err
	}
	cut, err := endsMidLine(f)
	if err == nil {
		if cut {
			line = append([]byte{'\n'}, line...)
		}
		_, err = f.Write(line)
	}
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil && isNew { // its folder may be new too
		err = errors.Join(files.SyncDir(filepath.Dir(path)), files.SyncDir(filepath.Dir(filepath.Dir(path))))
	}
	return err
}

// endsMidLine reports whether a file ends without a newline.
func endsMidLine(f *os.File) (bool, error) {
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return false, err
	}
	last := make([]byte, 1)
	_, err = f.ReadAt(last, info.Size()-1)
	return last[0] != '\n', err
}
