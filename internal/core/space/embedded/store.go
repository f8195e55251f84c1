package embedded

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/minio/highwayhash"

	"github.com/cotalctl/cotalctl/internal/base/files"
)

// StoreError reports a stream or consumer that nats-server would skip at startup, along with its data.
type StoreError struct {
	Path      string // the stream's or consumer's directory
	Encrypted bool   // if false, its metadata is missing or damaged
}

// Error names the directory.
func (e *StoreError) Error() string {
	if e.Encrypted {
		return e.Path + ": it is encrypted, and the broker of the directory has no key"
	}
	return e.Path + ": its meta.inf or meta.sum is missing or damaged, and it holds data"
}

// Hint says what to do next.
func (e *StoreError) Hint() string {
	const after = ": otherwise the broker would start without it, and its replacement would not survive a restart"
	if e.Encrypted {
		return "run the nats-server whose configuration has the key, and name it with --server URL" + after
	}
	return "restore the two files from a backup, or move the directory away" + after
}

// checkStores finds files that nats-server cannot open, and streams and consumers with incomplete metadata. The server would skip them with
// only a logged warning. checkStores repairs what it can, and reads no messages.
func checkStores(dir string) error {
	_, err := list(filepath.Join(dir, resolverDir))
	if err == nil {
		err = repairJetStream(filepath.Join(dir, jetstreamDir))
	}
	if denied, ok := errors.AsType[*AccessError](err); ok {
		denied.Dir = dir
	}
	return err
}

// repairJetStream repairs the store. nats-server writes meta.inf and then meta.sum. A kill in between leaves a directory that every later
// start skips, so a stream created over it is lost at the next restart.
func repairJetStream(jetstream string) error {
	accounts, err := list(jetstream)
	if err != nil {
		return err
	}
	for _, account := range accounts {
		if !strings.HasPrefix(account, "A") { // not the public key of an account
			continue
		}
		if err := repairAccount(filepath.Join(jetstream, account)); err != nil {
			return err
		}
	}
	return nil
}

func repairAccount(dir string) error {
	if _, err := list(dir); err != nil { // only to check the access
		return err
	}
	streams, err := list(filepath.Join(dir, "streams"))
	if err != nil {
		return err
	}
	for _, name := range streams {
		if strings.HasPrefix(name, ".") {
			continue // a deleted stream, whose directory nats-server removes
		}
		if err := repairStream(filepath.Join(dir, "streams", name), name); err != nil {
			return err
		}
	}
	return nil
}

func repairStream(dir, name string) error {
	for _, d := range []string{dir, filepath.Join(dir, "msgs")} {
		if _, err := list(d); err != nil { // only to check the access
			return err
		}
	}
	if err := (asset{dir: dir, key: name, data: "msgs", extension: ".blk", verified: true}).repair(); err != nil {
		return err
	}
	consumers, err := list(filepath.Join(dir, "obs")) // nats-server's folder for consumers
	if err != nil {
		return err
	}
	for _, consumer := range consumers {
		at := filepath.Join(dir, "obs", consumer)
		if _, err := list(at); err != nil { // only to check the access
			return err
		}
		if err := (asset{dir: at, key: name + "/" + consumer, data: ".", extension: ".dat"}).repair(); err != nil {
			return err
		}
	}
	return nil
}

// asset is the directory of a stream or consumer.
type asset struct {
	dir, key        string // key is the input from which the checksum's hash key is derived
	data, extension string // folder and extension of its data files
	verified        bool   // nats-server verifies the checksum; if false, meta.sum only has to exist
}

// repair corrects the checksum if meta.inf is intact. If meta.inf is damaged, it removes a directory without data, and otherwise fails.
func (a asset) repair() error {
	if _, err := os.Lstat(filepath.Join(a.dir, "meta.key")); err == nil {
		return &StoreError{Path: a.dir, Encrypted: true}
	}
	meta, err := readMeta(a.dir, "meta.inf")
	if err != nil {
		return err
	}
	have, err := readMeta(a.dir, "meta.sum")
	if err != nil {
		return err
	}
	want, err := checksum(a.key, meta)
	if err != nil || string(have) == want {
		return err
	}
	var config struct{ Name string }
	if json.Unmarshal(meta, &config) == nil && config.Name == filepath.Base(a.dir) { // meta.inf is intact
		if !a.verified && len(have) > 0 {
			return nil
		}
		return files.Replace(filepath.Join(a.dir, "meta.sum"), []byte(want))
	}
	nonEmpty, err := hasData(filepath.Join(a.dir, a.data), a.extension)
	if err == nil && nonEmpty {
		err = &StoreError{Path: a.dir}
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(a.dir)
}

// checksum is what nats-server writes into meta.sum.
func checksum(key string, meta []byte) (string, error) {
	seed := sha256.Sum256([]byte(key))
	hash, err := highwayhash.New64(seed[:])
	if err != nil {
		return "", fmt.Errorf("store: %w", err)
	}
	hash.Write(meta)
	return hex.EncodeToString(hash.Sum(nil)), nil
}

// readMeta reads a metadata file. A missing file counts as empty.
func readMeta(dir, name string) ([]byte, error) {
	data, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("store: %w", err)
	}
	return data, nil
}

// hasData reports whether any file with the given extension is not empty.
func hasData(dir, extension string) (bool, error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), extension) {
			continue
		}
		info, err := e.Info()
		if err != nil {
			return false, err
		}
		if info.Size() > 0 {
			return true, nil
		}
	}
	return false, nil
}

// Room is the size of one kind of storage, and how much of it the streams have reserved, in bytes.
type Room struct{ Max, Reserved int64 }

// Rooms returns the size and the reserved part of the broker's disk and memory storage.
func (s *Server) Rooms() (disk, memory Room, err error) {
	inMemory, onDisk, err := natsServer(s).JetStreamReservedResources()
	if err != nil {
		return disk, memory, fmt.Errorf("storage of the broker: %w", err)
	}
	config := natsServer(s).JetStreamConfig()
	return Room{config.MaxStore, onDisk}, Room{config.MaxMemory, inMemory}, nil
}
