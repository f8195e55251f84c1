package keydir

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"gopkg.in/yaml.v3"
)

const (
	spaceFile   = "space.yaml"
	maxReplicas = 5 // JetStream's limit
)

// SpaceInfo is the content of space.yaml: the options that a space was provisioned with.
type SpaceInfo struct {
	Contract string            `yaml:"contract"`       // an embedded contract's name, or a path
	Name     string            `yaml:"name,omitempty"` // the name of the contract at that path
	Topology string            `yaml:"topology"`
	Settings map[string]string `yaml:"settings,omitempty"` // values of the contract's settings
	Replicas int               `yaml:"replicas"`           // applies to every stream and bucket; 1 to 5
	Scoped   []ScopedKey       `yaml:"scoped,omitempty"`   // signing keys with a scope, by name
	Callout  bool              `yaml:"callout,omitempty"`  // it has an auth callout; older releases reject this, and so never sign with its keys
	Plane    bool              `yaml:"plane,omitempty"`    // only the plane issues credentials to principals; older releases reject this field
	CutAt    int64             `yaml:"cut_at,omitempty"`   // when the space changed from an earlier contract to its successor, in Unix seconds
	Limits   Limits            `yaml:"limits,omitempty"`
	Shares   bool              `yaml:"shares,omitempty"` // the plane limits how much of a stream one sender may fill

	// LedgerFirst makes mint refuse a credential that it cannot first enter in the ledger, the plane's record of credentials. It is set when the
	// space gets its plane.
	LedgerFirst bool `yaml:"ledger_first,omitempty"`

	// Away is set while the space is migrating: it has moved, or is being moved or restored. It is the reason why the space may not be served,
	// minted for or provisioned here, such as "it has moved to DIR". Older releases reject this field.
	Away string `yaml:"away,omitempty"`
}

// Limits override max_bytes and max_age of the streams for which the contract sets both. A zero field keeps the contract's value.
type Limits struct {
	MaxBytes int64         `yaml:"max_bytes,omitempty"`
	MaxAge   time.Duration `yaml:"max_age,omitempty"`
}

func (s SpaceInfo) check() error {
	var errs []error
	if s.Contract == "" {
		errs = append(errs, errors.New("the contract is missing: it must be a name or a directory"))
	}
	if s.Topology == "" {
		errs = append(errs, errors.New("the topology is missing"))
	}
	if s.Replicas < 1 || s.Replicas > maxReplicas {
		errs = append(errs, fmt.Errorf("replicas must be 1 to %d, not %d", maxReplicas, s.Replicas))
	}
	return errors.Join(append(errs, checkScoped(s.Scoped))...)
}

func spaceRel(space string) string { return filepath.Join("spaces", space, spaceFile) }

// Space reads a space's space.yaml, and refuses unknown fields. It returns ErrNotFound if the file does not exist.
func (d *Dir) Space(space string) (SpaceInfo, error) {
	if err := checkName("space", space); err != nil {
		return SpaceInfo{}, err
	}
	text, err := d.readFile(spaceRel(space))
	if err != nil {
		return SpaceInfo{}, err
	}
	var info SpaceInfo
	dec := yaml.NewDecoder(bytes.NewReader(text))
	dec.KnownFields(true)
	if err = dec.Decode(&info); err == nil {
		if next := dec.Decode(&yaml.Node{}); !errors.Is(next, io.EOF) {
			err = errors.New("the file contains more than one YAML document")
		} else {
			err = info.check()
		}
	}
	if err != nil {
		return SpaceInfo{}, damaged(d.join(spaceRel(space)), err)
	}
	return info, nil
}

// WriteSpace records a space; it reports whether that changed anything.
func (d *Dir) WriteSpace(space string, info SpaceInfo) (bool, error) {
	if err := errors.Join(checkName("space", space), info.check()); err != nil {
		return false, err
	}
	text, err := yaml.Marshal(info)
	if err != nil {
		return false, fmt.Errorf("space %s: %w", space, err)
	}
	return d.write(spaceRel(space), text)
}

// Spaces lists the spaces by name: every directory below spaces/ that holds a record or an account.
func (d *Dir) Spaces() ([]string, error) {
	names, err := d.list("spaces")
	if err != nil {
		return nil, err
	}
	out := []string{}
	for _, name := range names {
		accounts, err := d.AccountIDs(name)
		if err != nil {
			return nil, err
		}
		recorded, err := d.exists(spaceRel(name))
		if err != nil {
			return nil, err
		}
		if recorded || len(accounts) > 0 {
			out = append(out, name)
		}
	}
	return out, nil
}

// PolicyFile returns the relative path of a space's last applied policy.
func PolicyFile(space string) string { return filepath.Join("spaces", space, "policy.yaml") }
