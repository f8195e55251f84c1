package keydir

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
)

// noSpace in place of a space's name selects the system credentials in creds/.
const noSpace = ""

func credsRel(space, name string) (string, error) {
	if err := checkName("credential", name); err != nil {
		return "", err
	}
	if space == noSpace {
		return filepath.Join("creds", name+credsSuffix), nil
	}
	return filepath.Join("spaces", space, "creds", name+credsSuffix), checkName("space", space)
}

// Creds returns the absolute path of a space's credential, or of a system credential if space is "". It returns ErrNotFound for a missing
// file, and refuses a file that other users can read.
func (d *Dir) Creds(space, name string) (string, error) {
	rel, err := credsRel(space, name)
	if err != nil {
		return "", err
	}
	if _, err := d.readFile(rel); err != nil {
		return "", err
	}
	return d.join(rel), files.CheckPrivateFile(d.join(rel))
}

// ListCreds returns the sorted names of a space's credentials, or of the system credentials if space is "".
func (d *Dir) ListCreds(space string) ([]string, error) {
	rel := "creds"
	if space != noSpace {
		if err := checkName("space", space); err != nil {
			return nil, err
		}
		rel = filepath.Join("spaces", space, "creds")
	}
	files, err := d.list(rel)
	if err != nil {
		return nil, err
	}
	out := []string{}
	for _, f := range files {
		if name, ok := strings.CutSuffix(f, credsSuffix); ok {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out, nil
}

// AddSystemCreds writes a system credential that the directory lacks. If the system account does not trust its signer, it is due for renewal.
func AddSystemCreds(d *Dir, name string, text []byte) error {
	rel, err := credsRel(noSpace, name)
	if err == nil {
		_, err = d.write(rel, text)
	}
	return err
}
