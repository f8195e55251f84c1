package state

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"filippo.io/age"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/person"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
)

const (
	schema     = "cotalctl/state/v1"
	headerFile = "state.json"
	maxObject  = 64 << 20 // bytes of an object, and of its header

	// IdentityVariable has the private key that opens a state, or the name of its file.
	IdentityVariable = "COTALCTL_IDENTITY"
)

// object is the content of a store: a tar.gz that is encrypted with age. Its first entry is the header.
type object struct {
	header
	files map[string][]byte // by path with slashes; that of an empty folder ends in one
}

type header struct {
	Schema string `json:"schema"`
	// Secret proves that a recipient wrote the object, which age does not: anybody can encrypt to a public key. Its digest is the id.
	Secret     []byte                   `json:"secret"`
	Former     [][]byte                 `json:"former,omitempty"` // earlier secrets, so that a checkout with an earlier id can still revoke
	Recipients []string                 `json:"recipients"`
	Holder     string                   `json:"holder,omitempty"`  // describes the run that has the lease
	Renewed    int64                    `json:"renewed,omitempty"` // when it last saved, in Unix seconds by its clock
	Lease      string                   `json:"lease,omitempty"`   // the run that may have effects now
	Commits    map[string]target.Commit `json:"commits,omitempty"` // by policy
	Site       map[string]*siteFile     `json:"site,omitempty"`    // by path, relative to the configuration's folder
}

func digest(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

func (h header) text() []byte {
	text, _ := json.Marshal(h) // strings and bytes always encode
	return text
}

// seal returns other bytes at each call, so a store's version changes with every write.
func (o object) seal(ctx context.Context) ([]byte, error) {
	recipients, err := backup.ParseRecipients(ctx, strings.Join(o.Recipients, "\n"))
	if err != nil {
		return nil, fmt.Errorf("the recipients of the state: %w", err)
	}
	var out bytes.Buffer
	encrypted, err := age.Encrypt(&out, recipients...)
	if err != nil {
		return nil, backup.PluginFailure(err)
	}
	zipped := gzip.NewWriter(encrypted)
	archive := tar.NewWriter(zipped)
	add := func(name string, data []byte) {
		if err == nil {
			err = archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(data)), Mode: 0o700})
			_, _ = archive.Write(data) // Close reports a short write
		}
	}
	add(headerFile, o.text())
	for _, name := range sorted.Keys(o.files) {
		add(name, o.files[name])
	}
	err = cmp.Or(err, archive.Close(), zipped.Close(), encrypted.Close())
	return out.Bytes(), err
}

// unseal decrypts an object. It reads no further than the header unless that has the pointer's id.
func (p *Pointer) unseal(data []byte, identities []age.Identity) (o object, err error) {
	damaged := exit.Failed(fmt.Errorf("the state at %s is damaged", p), "put back an earlier version of it; see cotalctl explain team#repair-a-damaged-state")
	plain, err := age.Decrypt(bytes.NewReader(data), identities...)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return o, exit.Failed(fmt.Errorf("the key in %s does not open the state at %s", IdentityVariable, p),
			"ask somebody who can open it to add your public key with cotalctl state keys")
	} else if errors.Is(err, backup.ErrPlugin) {
		return o, backup.PluginFailure(err)
	} else if err != nil {
		return o, damaged
	}
	zipped, err := gzip.NewReader(plain)
	if err != nil {
		return o, damaged
	}
	archive := tar.NewReader(zipped)
	if _, err := archive.Next(); err != nil || json.NewDecoder(io.LimitReader(archive, maxObject)).Decode(&o.header) != nil {
		return o, damaged
	}
	switch {
	case o.Schema != schema:
		return o, exit.Failed(fmt.Errorf("the state at %s has the schema %.40q, not %s", p, o.Schema, schema), "use the newer cotalctl that wrote it")
	case !slices.Contains(slice.Map(append(o.Former, o.Secret), digest), p.ID):
		return o, exit.Refused(fmt.Errorf("the state at %s is not the one that %s names", p, show.Path(p.Path)),
			"pull; if that file is current, somebody has replaced the state")
	}
	o.files = map[string][]byte{}
	for entry, err := archive.Next(); err != io.EOF; entry, err = archive.Next() {
		if err != nil || !filepath.IsLocal(entry.Name) {
			return o, damaged
		}
		if o.files[entry.Name], err = io.ReadAll(archive); err != nil {
			return o, damaged
		}
	}
	if _, err := io.Copy(io.Discard, zipped); err != nil { // the last chunk is verified only when it is read
		return o, damaged
	}
	return o, nil
}

// identities reads the private keys. No error quotes the variable, which may be a damaged key.
func (p *Pointer) identities(ctx context.Context) ([]age.Identity, error) {
	const hint = "set " + IdentityVariable + " to the private key of a recipient, or to the name of its file"
	value := os.Getenv(IdentityVariable)
	if value == "" {
		return nil, exit.Failed(fmt.Errorf("%s stands for an encrypted state, but %s is not set", show.Path(p.Path), IdentityVariable), hint)
	}
	text, err := []byte(value), error(nil)
	if !backup.IsIdentity(value) {
		if text, err = source.ReadFile(value); err != nil {
			return nil, exit.Failed(errors.New(IdentityVariable+" is no private key, and names no file that can be read"), hint)
		}
	}
	all, err := backup.Identities(ctx, IdentityVariable, func(string) ([]byte, error) { return text, nil })
	if err != nil && !errors.Is(err, backup.ErrPassphrase) {
		return nil, exit.Failed(errors.New(IdentityVariable+" has no age or SSH private key"), hint)
	}
	return all, err
}

// Recipients returns the public keys that args give, each directly or as a file.
func Recipients(ctx context.Context, args []string, read func(path string) ([]byte, error)) (keys []string, err error) {
	texts := map[string]string{}
	recipients, err := backup.Recipients(ctx, args, func(path string) ([]byte, error) {
		text, err := read(path)
		texts[path] = string(text)
		return text, err
	})
	for _, program := range sorted.Set(backup.Plugins(recipients)) {
		fmt.Fprintf(person.Stderr(ctx), "cotalctl: note: everybody who changes the state needs %s, and so does every job\n", program)
	}
	for _, arg := range args {
		for line := range strings.Lines(cmp.Or(texts[arg], arg)) {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
				keys = append(keys, line)
			}
		}
	}
	return sorted.Set(keys), err
}
