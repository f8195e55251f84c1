package keydir

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// Names of what a space stores for its auth callout.
const (
	CalloutAccount = "auth-callout"
	CalloutFile    = "callout.json"
	CalloutSchema  = "cotalctl/callout-record/v1"
)

// Callout records the public signing keys of an auth callout service. Only the service has their seeds.
type Callout struct {
	Schema     string            `json:"schema"`
	Answer     string            `json:"answer"`  // signs the service's answers; a key of the callout's own account
	Signers    map[string]string `json:"signers"` // sign the admitted users; by the account's name in the contract
	Retired    []string          `json:"retired"` // never trusted again
	Sentinel   string            `json:"default_sentinel,omitempty"`
	Unfinished bool              `json:"unfinished"` // the accounts may not name these keys yet
}

// Keys returns the service's current and retired keys.
func (c Callout) Keys() []string {
	return slices.Concat([]string{c.Answer}, slices.Sorted(maps.Values(c.Signers)), c.Retired)
}

// ParseCallout reads the text of a record.
func ParseCallout(path string, text []byte) (c Callout, err error) {
	if json.Unmarshal(text, &c) != nil || c.Schema != CalloutSchema || c.Answer == "" {
		return Callout{}, exit.WithHint(fmt.Errorf("%s is not a record of the format %s", path, CalloutSchema), "restore it from a backup")
	}
	return c, nil
}

func calloutRel(space string) string { return filepath.Join("spaces", space, CalloutFile) }

// Callout reads the record of a space's callout keys. It returns the zero value if the space has no callout.
func (d *Dir) Callout(space string) (Callout, error) {
	text, err := d.readFile(calloutRel(space))
	if errors.Is(err, ErrNotFound) {
		return Callout{}, nil
	} else if err != nil {
		return Callout{}, err
	}
	return ParseCallout(d.join(calloutRel(space)), text)
}

// WriteCallout stores the callout's public keys. Call it before an account lists them, or the directory would try to sign with them.
func (d *Dir) WriteCallout(space string, c Callout) error { return d.writeJSON(calloutRel(space), c) }

// DefaultSentinel returns the server's default_sentinel and the space that it belongs to, or "".
func (d *Dir) DefaultSentinel() (token, space string, err error) {
	spaces, err := d.list("spaces")
	for _, space := range spaces {
		if c, err := d.Callout(space); err != nil || c.Sentinel != "" {
			return c.Sentinel, space, err
		}
	}
	return "", "", err
}

// SignsForCallout reports whether key is the signing key that the callout service currently uses for this account.
func (a *Account) SignsForCallout(key string) bool {
	return slices.Contains(a.callout.Keys(), key) && !slices.Contains(a.callout.Retired, key)
}
