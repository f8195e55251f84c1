package keydir

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// DenialsFolder is the folder of a space in which denials wait for the lock or the lease that a revocation did not get.
const DenialsFolder = "denials"

// Denial takes access away. Denials commute, so they can be applied in any order, and more than once.
type Denial struct {
	Users   map[string]jwt.RevocationList `json:"users,omitempty"`   // by the account's public key
	Signers map[string][]string           `json:"signers,omitempty"` // signing keys to remove, by the account's public key
	Keys    []string                      `json:"keys,omitempty"`    // all users that were named, even those that are revoked already
	Given   []Issued                      `json:"given,omitempty"`   // their credentials, which may not be on record
	Exact   bool                          `json:"exact,omitempty"`   // later credentials of the users stay valid
	Log     string                        `json:"log,omitempty"`     // its line of the log, if its run could not write that
}

func denialsRel(space string) string { return filepath.Join("spaces", space, DenialsFolder) }

// Defer stores a denial for whoever next has the lock of the accounts. It needs no lock, because each denial has its own file.
func Defer(d *Dir, space string, denial Denial) error {
	text, err := json.Marshal(denial)
	if err != nil {
		return err
	}
	if err := d.mkdir(denialsRel(space)); err != nil {
		return err
	}
	return files.Replace(d.join(filepath.Join(denialsRel(space), digest(string(text))[:16]+".json")), text)
}

// HasDeferred reports whether denials of a space wait to be applied.
func HasDeferred(d *Dir, space string) bool {
	names, err := d.list(denialsRel(space))
	return err != nil || slices.ContainsFunc(names, isDenial)
}

func isDenial(name string) bool { return strings.HasSuffix(name, ".json") && !source.Junk(name) }

// TakeDeferred calls apply with each deferred denial of a space, and then removes it.
func TakeDeferred(d *Dir, space string, apply func(Denial) error) error {
	names, err := d.list(denialsRel(space))
	for _, name := range slice.Filter(names, isDenial) {
		var denial Denial
		rel := filepath.Join(denialsRel(space), name)
		if _, err := d.readNote(rel, &denial); err != nil {
			return exit.WithHint(err, "remove the file, and repeat the last revocations")
		}
		if err := apply(denial); err != nil {
			return err
		}
		if denial.Log != "" {
			_ = AppendLines(d.join(filepath.Dir(logRel(space))), []byte(denial.Log)) // the log must not stop a revocation
		}
		if err := d.removeFile(rel); err != nil {
			return err
		}
	}
	return err
}

// DeferredLines returns the lines of the log that wait with the denials in the folder of a space.
func DeferredLines(folder string) (lines [][]byte) {
	entries, _ := source.ReadDir(filepath.Join(folder, DenialsFolder)) // as a rule there is none
	for _, e := range entries {
		var denial Denial
		text, _ := readRegular(filepath.Join(folder, DenialsFolder, e.Name()))
		if isDenial(e.Name()) && json.Unmarshal(text, &denial) == nil {
			lines = append(lines, []byte(denial.Log))
		}
	}
	return lines
}
