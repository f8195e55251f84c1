package ep

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Bounds of a contract's documents (§13.7).
const (
	MaxArtifactBytes = 256 << 10
	MaxClosureBytes  = 1 << 20
	maxArtifactDepth = 32
	maxRefChain      = 32
)

// Fetch returns the stored bytes of an artifact. The caller verifies them against the digest.
type Fetch func(digest string) ([]byte, error)

// Artifacts are documents in canonical form, by digest.
type Artifacts map[string][]byte

// Fetch returns the document with that digest. It has the signature of [Fetch].
func (a Artifacts) Fetch(digest string) ([]byte, error) {
	if a[digest] == nil {
		return nil, Refuse(ContractInvalid, "artifact %.80s is missing", digest)
	}
	return a[digest], nil
}

// Add stores a document and returns its artifact digest, by which another schema can refer to it.
func (a Artifacts) Add(document []byte) (string, error) {
	canonical, err := Canonical(document)
	if err == nil {
		err = checkArtifact(canonical)
	}
	if err != nil {
		return "", err
	}
	a[Digest(canonical)] = canonical
	return Digest(canonical), nil
}

// Close stores a document with its manifest, and returns its closure digest. The documents that it refers to must already be stored.
func (a Artifacts) Close(document []byte) (string, error) {
	root, err := a.Add(document)
	if err != nil {
		return "", err
	}
	b, err := gather(root, a.Fetch)
	if err != nil {
		return "", err
	}
	text, err := b.manifest()
	if err != nil {
		return "", err
	}
	return a.Add(text)
}

func checkArtifact(document []byte) error {
	size, err := Measure(document)
	if err == nil && (size.Bytes > MaxArtifactBytes || size.Depth > maxArtifactDepth) {
		return fmt.Errorf("a document has %s; the limits are %d bytes and depth %d", size, MaxArtifactBytes, maxArtifactDepth)
	}
	return err
}

type manifest struct {
	V       int      `json:"v"`
	Root    string   `json:"root"`
	Members []string `json:"members"`
}

// bundle is a root and every artifact that it reaches.
type bundle struct {
	root      string
	documents Artifacts
}

func (b bundle) manifest() ([]byte, error) {
	members := slices.DeleteFunc(slices.Sorted(maps.Keys(b.documents)), func(d string) bool { return d == b.root })
	return MarshalCanonical(manifest{1, b.root, members})
}

func (f Fetch) verified(digest string) ([]byte, error) {
	if !ValidDigest(digest) {
		return nil, fmt.Errorf("%.80q is not a digest", digest)
	}
	document, err := f(digest)
	if err != nil {
		return nil, fetchError{err}
	} else if Digest(document) != digest {
		return nil, fmt.Errorf("the content of artifact %s does not match its digest", digest)
	}
	return document, checkArtifact(document)
}

// fetchError means that an artifact could not be fetched, not that the contract is invalid.
type fetchError struct{ error }

func (e fetchError) Unwrap() error { return e.error }

// open fetches a document and all that it refers to, given their closure digest.
func open(closure string, fetch Fetch) (bundle, error) {
	text, err := fetch.verified(closure)
	if err != nil {
		return bundle{}, err
	}
	var m manifest
	if err := UnmarshalClosed(text, &m); err != nil {
		return bundle{}, fmt.Errorf("%s is not a manifest: %w", closure, err)
	}
	b, err := gather(m.Root, fetch)
	if err != nil {
		return b, err
	}
	if want, err := b.manifest(); err != nil || Digest(want) != closure {
		return b, fmt.Errorf("manifest %s does not list exactly what its root refers to", closure)
	}
	return b, nil
}

// gather follows the references of a root, level by level.
func gather(root string, fetch Fetch) (bundle, error) {
	b, total := bundle{root, Artifacts{}}, 0
	for level, chain := []string{root}, 0; len(level) > 0; chain++ {
		if chain > maxRefChain {
			return b, fmt.Errorf("references form a chain of more than %d", maxRefChain)
		}
		var next []string
		for _, digest := range level {
			if b.documents[digest] != nil {
				continue
			}
			document, err := fetch.verified(digest)
			if err != nil {
				return b, err
			}
			if total += len(document); total > MaxClosureBytes {
				return b, errors.New("a document and those that it refers to have more than 1 MiB")
			}
			var value any
			if err := Unmarshal(document, &value); err != nil {
				return b, err
			}
			b.documents[digest], next = document, references(value, next)
		}
		slices.Sort(next)
		level = next
	}
	return b, nil
}

// references appends the digests of all "$ref" values, at any depth and without their fragments.
func references(value any, found []string) []string {
	const length = len("sha256:") + 64
	switch v := value.(type) {
	case map[string]any:
		if ref, _ := v["$ref"].(string); len(ref) >= length && ValidDigest(ref[:length]) {
			found = append(found, ref[:length])
		}
		for _, member := range v {
			found = references(member, found)
		}
	case []any:
		for _, item := range v {
			found = references(item, found)
		}
	}
	return found
}
