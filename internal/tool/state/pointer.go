package state

import (
	"bytes"
	"fmt"
	"path/filepath"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Pointer is the file that stands in place of a space directory, and says where the state is. It has no secret.
type Pointer struct {
	Path     string `yaml:"-"` // of this file; absolute
	Location string `yaml:"state"`
	ID       string `yaml:"id"`
	// Repository has the names of the one repository whose branch is the state. A remote's name alone would make a fork a second state.
	Repository []string `yaml:"repository,omitempty,flow"`
	Nsc        string   `yaml:"nsc,omitempty"`  // OPERATOR/ACCOUNT, if the state is an nsc store
	Conf       string   `yaml:"conf,omitempty"` // the server configuration whose records it is, relative to this file's folder
}

// Near returns the pointer of that name that is in one of the folders or above it, or nil.
func Near(name string, folders ...string) *Pointer {
	for _, folder := range folders {
		for below := ""; folder != below; folder, below = filepath.Dir(folder), folder {
			if p, _ := ReadPointer(filepath.Join(folder, name)); p != nil { // a damaged one is reported where it is used
				return p
			}
		}
	}
	return nil
}

// ReadPointer returns nil unless path is a file that is meant as a pointer.
func ReadPointer(path string) (*Pointer, error) {
	text, ok := keydir.PointerText(path)
	if !ok {
		return nil, nil
	}
	p, decoder := &Pointer{Path: path}, yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(p); err != nil || p.Location == "" || p.ID == "" {
		return nil, exit.Failed(fmt.Errorf("%s is damaged, or a newer cotalctl wrote it", show.Path(path)), "restore it from git")
	}
	return p, nil
}

// Write replaces the file.
func (p *Pointer) Write() error {
	text, _ := yaml.Marshal(p) // strings always encode
	const comment = "# The keys and records of cotalctl are at this location, encrypted. Commit this file. See cotalctl explain team.\n"
	return files.Write(p.Path, 0o644, bytes.NewReader(append([]byte(comment), text...)))
}

// HoldsDir reports whether the state is a space directory.
func (p *Pointer) HoldsDir() bool { return p.Nsc == "" && p.Conf == "" }

// ConfPath returns the absolute path of the configuration.
func (p *Pointer) ConfPath() string {
	return filepath.Join(filepath.Dir(p.Path), filepath.FromSlash(p.Conf))
}
