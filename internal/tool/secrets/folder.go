package secrets

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
)

// WriteManifests makes a folder have one manifest for each of Holders. The digest in a manifest shows which to seal again.
func (t *Target) WriteManifests(ctx context.Context, policy *contract.Contract, folder string) error {
	contents, err := t.Settings.contents(policy, t.Holders)
	if err != nil {
		return err
	}
	want := map[string][]byte{}
	for user := range t.Holders {
		m, data := t.Settings.metadata(policy.Name, user), map[string]string{}
		if want[m.Name+".yaml"] = nil; contents[user] == nil {
			continue
		}
		for key, value := range contents[user] {
			data[key] = base64.StdEncoding.EncodeToString(value)
		}
		m.Annotations[digestNote] = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, m.Namespace, data))) // fmt sorts the keys
		metadata := map[string]any{"name": m.Name, "labels": m.Labels, "annotations": m.Annotations}
		if m.Namespace != "" {
			metadata["namespace"] = m.Namespace
		}
		if want[m.Name+".yaml"], err = yaml.Marshal(map[string]any{"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data}); err != nil {
			return err
		}
	}
	return mirror(ctx, folder, policy.Name+".manifests", want)
}

// ManifestName returns the name of the file with a user's Secret.
func ManifestName(policy, user string) string {
	return Settings{}.metadata(policy, user).Name + ".yaml"
}

// CredentialIn returns the credential of a delivered file, which may be a manifest, or nil.
func CredentialIn(path string) []byte {
	text, _ := target.ReadFile(path) // it may be missing
	if keys[filepath.Ext(path)] != "" {
		return text
	}
	var manifest struct{ Data map[string]string }
	if yaml.Unmarshal(text, &manifest) != nil {
		return nil
	}
	for _, key := range sorted.Values(keys) {
		if decoded, err := base64.StdEncoding.DecodeString(manifest.Data[key]); err == nil && len(decoded) > 0 {
			return decoded
		}
	}
	return nil
}

// Owner is a target that is about to write copies or manifests into a folder.
type Owner struct {
	Folder    string // has its own files
	First     bool   // it has issued no credential yet
	Delivered bool   // it has written there before, so a secret that names no account may be an outdated one
}

// Check refuses the folder if it has credentials of a policy's users, and none is like the owner's.
func (o Owner) Check(folder string, policy *contract.Contract) error {
	foreign := ""
	for _, u := range policy.Users {
		path, theirs := fileOf(folder, policy.Name, u.Name)
		if theirs == nil {
			continue
		}
		_, ours := fileOf(o.Folder, policy.Name, u.Name)
		if ours != nil && originOf(ours) == originOf(theirs) {
			return nil
		}
		if o.Delivered && credential.Decode(theirs).Subject == "" {
			return nil
		}
		if ours != nil || o.First {
			foreign = cmp.Or(foreign, path)
		}
	}
	if foreign == "" {
		return nil
	}
	return exit.Refused(fmt.Errorf("%s seems to be a credential of another deployment; nothing was changed", show.Path(foreign)),
		"name another folder; if those files are no longer in use, delete them")
}

// fileOf finds a user's credential in a folder. The text is nil if there is none.
func fileOf(folder, policy, user string) (path string, text []byte) {
	names := slice.Map(sorted.Keys(keys), func(extension string) string { return user + extension })
	for _, name := range append(names, ManifestName(policy, user)) {
		path = filepath.Join(folder, name)
		if text = CredentialIn(path); text != nil {
			break
		}
	}
	return path, text
}

// originOf returns the account of a JWT. Any other secret stands for itself.
func originOf(text []byte) string {
	return cmp.Or(credential.RecordOf(credential.Decode(text)).Account, strings.TrimSpace(string(text)))
}

// WriteCopies makes a folder have the files of Holders.
func (t *Target) WriteCopies(ctx context.Context, policy, folder string) (err error) {
	want := map[string][]byte{}
	for _, held := range t.Holders {
		if held.File != "" && err == nil {
			want[filepath.Base(held.File)], err = target.ReadFile(held.File)
		}
	}
	if err != nil {
		return err
	}
	list := policy + ".copies"
	keepRenamed(folder, list, want)
	return mirror(ctx, folder, list, want)
}

// keepRenamed keeps each file of a folder that has a wanted login under the name of another profile. A running client reads it again when it
// reconnects.
func keepRenamed(folder, list string, want map[string][]byte) {
	ownName := func(file string) string {
		_, own, _ := strings.Cut(file, ".")
		return own
	}
	namesakes := slice.Group(sorted.Keys(want), ownName)
	listed, _ := target.ReadFile(filepath.Join(folder, listPrefix+list)) // mirror reports the error
	for name := range strings.FieldsSeq(string(listed)) {
		if want[name] != nil {
			continue
		}
		text, err := target.ReadFile(filepath.Join(folder, filepath.Base(name)))
		if err == nil && slices.ContainsFunc(namesakes[ownName(name)], func(other string) bool { return loginIn(want[other]) == loginIn(text) }) {
			want[name] = nil
		}
	}
}

// SameKeys reports whether two files have a credential of the same user and signing key, or the same secret.
func SameKeys(a, b string) bool {
	textA, errA := target.ReadFile(a)
	textB, errB := target.ReadFile(b)
	return errA == nil && errB == nil && loginIn(textA) == loginIn(textB) && credential.Decode(textA).Issuer == credential.Decode(textB).Issuer
}

// loginIn returns what stays of a credential's file when it is renewed.
func loginIn(text []byte) string { return cmp.Or(credential.Decode(text).Subject, string(text)) }

const listPrefix = ".cotalctl-"

// mirror writes the files that differ, and removes those that an earlier call wrote and that are no longer wanted. A nil text keeps a file
// as it is. A hidden list in the folder names the files that it may change, and is written before them.
func mirror(ctx context.Context, folder, list string, want map[string][]byte) error {
	list = filepath.Join(folder, listPrefix+list)
	listed, err := target.ReadFile(list)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	ours, changed := sorted.Set(strings.Fields(string(listed))), map[string][]byte{}
	var paths files.Paths
	for _, name := range sorted.Keys(want) {
		path := filepath.Join(folder, name)
		had, err := target.ReadFile(path)
		if want[name] == nil || bytes.Equal(had, want[name]) {
			continue
		}
		if twins := paths.Claim(path); twins != nil && !slices.Contains(ours, filepath.Base(twins.Old)) {
			return exit.Refused(fmt.Errorf("the policy is applied, but %s", twins), "move "+show.Path(twins.Old)+" away, and run it again")
		}
		if _, own := slices.BinarySearch(ours, name); !own && !errors.Is(err, fs.ErrNotExist) {
			return exit.Refused(fmt.Errorf("the policy is applied, but %s is in the way of its files", show.Path(path)), "move it away, and run it again")
		}
		changed[path] = want[name]
	}
	writeList := func(names []string) error {
		text := []byte(strings.Join(names, "\n") + "\n")
		if bytes.Equal(text, listed) {
			return nil
		}
		listed = text
		return files.Replace(list, text)
	}
	if err := target.InTurn(func() error { return makeIgnored(folder) }, func() error { return writeList(sorted.Set(ours, sorted.Keys(want))) },
		func() error { return target.WriteFiles(ctx, changed) }); err != nil {
		return err
	}
	for _, name := range ours {
		if _, wanted := want[name]; !wanted {
			if err := files.Remove(filepath.Join(folder, filepath.Base(name))); err != nil {
				return err
			}
		}
	}
	return writeList(sorted.Keys(want))
}

// makeIgnored makes a missing folder, and keeps it out of git.
func makeIgnored(folder string) error {
	if _, err := os.Stat(folder); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := files.MkdirAll(folder); err != nil {
		return err
	}
	return files.Replace(filepath.Join(folder, ".gitignore"), []byte("# These files have private keys.\n*\n"))
}
