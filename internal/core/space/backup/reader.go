package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"

	"filippo.io/age"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// parallel is how many parts Verify reads at a time.
const parallel = 4

// Reader reads one backup. Its manifest is signed by the operator that it names, and the caller decides whether to trust that operator.
type Reader struct {
	Manifest Manifest

	store      Store
	identities []age.Identity
	verified   bool
}

// ErrNotFound says that the store has no such backup.
var ErrNotFound = errors.New("no backup")

// Find reads the manifest of a backup, or of the newest if id is "". If that backup is damaged, Find fails and tries no older backup.
func Find(ctx context.Context, s Store, space, id string) (*Reader, error) {
	if err := checkSpace(space); err != nil {
		return nil, err
	}
	if id == "" {
		ids, err := List(ctx, s, space)
		if err != nil {
			return nil, err
		}
		if len(ids) == 0 {
			return nil, exit.Failed(fmt.Errorf("%s has %w of space %s", s, ErrNotFound, space), "check the location; --all --plan lists what it has")
		}
		id = ids[len(ids)-1]
	}
	if !idForm().MatchString(id) {
		return nil, exit.Usage(fmt.Errorf("%.80q is not the id of a backup", id), "--plan without --id lists them")
	}
	file, err := s.get(ctx, path.Join(space, id, manifestFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, exit.Failed(fmt.Errorf("%s has %w %s of space %s", s, ErrNotFound, id, space), "--plan without --id lists them")
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, maxManifest+1))
	if err != nil {
		return nil, err
	}
	m, err := decode(data)
	if err == nil && (m.Space != space || m.ID != id) {
		err = fmt.Errorf("its manifest belongs to backup %.80q of space %.80q", m.ID, m.Space)
	}
	if err != nil {
		return nil, refused(space, id, err)
	}
	return &Reader{Manifest: m, store: s}, nil
}

// refused returns the error for a backup that is damaged, forged or of another format.
func refused(space, id string, err error) error {
	hint := "name an older backup with --id: the ids are the names in the folder " + space + " of the store"
	if errors.Is(err, errVersion) {
		hint = "restore it with the release of cotalctl that made it"
	}
	return exit.Refused(fmt.Errorf("backup %s of space %s: %w", id, space, err), hint)
}

// isRefused reports whether an error of [Find] comes from [refused], and not from a store that cannot be read.
func isRefused(err error) bool {
	coded, _ := errors.AsType[*exit.Error](err)
	return coded != nil && coded.Code == exit.CodeFindings // the code of exit.Refused
}

func (r *Reader) damaged(index int, how string) error {
	m := r.Manifest
	return refused(m.Space, m.ID, fmt.Errorf("part %s (%.80q) %s", partFile(index), m.Parts[index].Name, how))
}

func (r *Reader) stored(ctx context.Context, index int) (io.ReadCloser, error) {
	file, err := r.store.get(ctx, path.Join(r.Manifest.Space, r.Manifest.ID, partFile(index)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, r.damaged(index, "is missing")
	}
	return file, err
}

// Verify checks every part against the manifest's digests. It needs no identity, and caches a success.
func (r *Reader) Verify(ctx context.Context) error {
	if r.verified {
		return nil
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for i := range r.Manifest.Parts {
		group.Go(func() error { return r.verify(ctx, i) })
	}
	err := group.Wait()
	r.verified = err == nil
	return err
}

func (r *Reader) verify(ctx context.Context, index int) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	file, err := r.stored(ctx, index)
	if err != nil {
		return err
	}
	defer file.Close()
	defer context.AfterFunc(ctx, func() { file.Close() })()
	want, got := r.Manifest.Parts[index], &digest{hash: sha256.New()}
	switch _, err := io.Copy(got, io.LimitReader(file, want.Size+1)); {
	case err != nil:
		return err
	case got.size < want.Size:
		return r.damaged(index, fmt.Sprintf("is truncated: it has %d of %d bytes", got.size, want.Size))
	case got.String() != want.Digest:
		return r.damaged(index, "was changed")
	}
	return nil
}

// Unlock sets the identities for Part. It fails unless one of them decrypts the backup.
func (r *Reader) Unlock(ctx context.Context, identities []age.Identity) error {
	r.identities = identities
	if len(r.Manifest.Parts) == 0 {
		return nil
	}
	part, err := r.Part(ctx, r.Manifest.Parts[0].Name)
	if err != nil {
		return err
	}
	return part.Close()
}

// Part decrypts a part. All bytes read are authenticated, and a truncated part ends in an error. An unknown name gives fs.ErrNotExist.
func (r *Reader) Part(ctx context.Context, name string) (io.ReadCloser, error) {
	index := slices.IndexFunc(r.Manifest.Parts, func(p Part) bool { return p.Name == name })
	if index < 0 {
		return nil, refused(r.Manifest.Space, r.Manifest.ID, fmt.Errorf("part %.80q: %w", name, fs.ErrNotExist))
	}
	file, err := r.stored(ctx, index)
	if err != nil {
		return nil, err
	}
	plain, err := r.decrypt(index, file)
	if err != nil {
		file.Close()
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{plain, file}, nil
}

func (r *Reader) decrypt(index int, file io.Reader) (io.Reader, error) {
	m := r.Manifest
	header, err := io.ReadAll(io.LimitReader(file, m.Parts[index].HeaderSize))
	if err != nil {
		return nil, err
	}
	if fmt.Sprintf("%x", sha256.Sum256(header)) != m.Parts[index].HeaderDigest {
		return nil, r.damaged(index, "was changed")
	}
	plain, err := age.Decrypt(io.MultiReader(bytes.NewReader(header), file), r.identities...)
	if _, wrong := errors.AsType[*age.NoIdentityMatchError](err); wrong {
		return nil, exit.Refused(fmt.Errorf("backup %s of space %s is not encrypted for this identity", m.ID, m.Space),
			"--identity takes the private key of a --recipient of the backup")
	}
	return plain, PluginFailure(err)
}
