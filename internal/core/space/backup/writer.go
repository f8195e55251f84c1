package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"path"
	"sync"
	"time"

	"filippo.io/age"
)

// abortTime is how long a backup that failed may take to remove its parts.
const abortTime = 10 * time.Second

// Writer makes one backup. Its methods may be called from several goroutines.
type Writer struct {
	ID       string
	Manifest Manifest // set by Commit

	ctx        context.Context
	cancel     context.CancelFunc
	store      Store
	space      string
	began      time.Time
	recipients []age.Recipient
	uploads    sync.WaitGroup

	mu    sync.Mutex
	parts []Part // an open or failed part has no digest
}

// Create begins a backup, which ends with Commit or Abort.
func Create(ctx context.Context, s Store, space string, now time.Time, recipients []age.Recipient) (*Writer, error) {
	if err := checkSpace(space); err != nil {
		return nil, err
	}
	if len(recipients) == 0 {
		return nil, errors.New("a backup needs a recipient")
	}
	var suffix [2]byte
	rand.Read(suffix[:])
	w := &Writer{ID: fmt.Sprintf("%s-%x", now.UTC().Format(idTime), suffix), store: s, space: space, began: now.UTC(), recipients: recipients}
	w.ctx, w.cancel = context.WithCancel(ctx)
	return w, nil
}

// Part starts a part, which is encrypted and stored as it is written. The part is complete once Close returns nil. name is a relative
// slash-separated path, and appears unencrypted in the manifest.
func (w *Writer) Part(name string) (io.WriteCloser, error) {
	w.mu.Lock()
	index := len(w.parts)
	w.parts = append(w.parts, Part{Name: name})
	w.mu.Unlock()

	from, to := io.Pipe()
	stored := make(chan error, 1)
	w.uploads.Go(func() {
		defer context.AfterFunc(w.ctx, func() { to.CloseWithError(w.ctx.Err()) })()
		err := w.store.put(w.ctx, path.Join(w.space, w.ID, partFile(index)), from)
		from.CloseWithError(err)
		stored <- err
	})
	sum := &digest{hash: sha256.New()}
	plain, err := age.Encrypt(io.MultiWriter(to, sum), w.recipients...)
	if err != nil {
		to.CloseWithError(err)
		return nil, err
	}
	part := Part{Name: name, HeaderSize: sum.size, HeaderDigest: sum.String()}
	return &partWriter{plain, sync.OnceValue(func() error {
		err := plain.Close()
		to.CloseWithError(err)
		if failed := <-stored; failed != nil {
			return failed
		}
		if err == nil {
			part.Size, part.Digest = sum.size, sum.String()
			w.mu.Lock()
			w.parts[index] = part
			w.mu.Unlock()
		}
		return err
	})}, nil
}

type partWriter struct {
	io.Writer
	close func() error
}

func (p *partWriter) Close() error { return p.close() }

type digest struct {
	hash hash.Hash
	size int64
}

func (d *digest) Write(p []byte) (int, error) {
	d.size += int64(len(p))
	return d.hash.Write(p)
}

func (d *digest) String() string { return hex.EncodeToString(d.hash.Sum(nil)) }

// Commit signs and stores the manifest, which makes the parts a backup. The caller gives Contract, Accounts and Ended.
func (w *Writer) Commit(m Manifest, operator Signer) (err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m.Space, m.ID, m.Began, m.Ended, m.Parts = w.space, w.ID, w.began, m.Ended.UTC(), w.parts
	if m.Ended.Before(m.Began) {
		m.Ended = m.Began
	}
	for _, p := range m.Parts {
		if p.Digest == "" {
			return fmt.Errorf("part %q was not stored", p.Name)
		}
	}
	if m.Operator, err = operator.PublicKey(); err != nil {
		return err
	}
	data, err := m.encode(operator)
	if err != nil {
		return err
	}
	if _, err := decode(data); err != nil {
		return fmt.Errorf("a restore would refuse this backup: %w", err)
	}
	if err := w.store.put(w.ctx, path.Join(w.space, w.ID, manifestFile), bytes.NewReader(data)); err != nil {
		return err
	}
	w.Manifest = m
	return nil
}

// Abort cancels the open parts, and tries to remove what was stored. After a successful Commit it removes nothing.
func (w *Writer) Abort() {
	w.cancel()
	w.uploads.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.Manifest.ID == "" {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(w.ctx), abortTime)
		defer cancel()
		_ = drop(ctx, w.store, path.Join(w.space, w.ID)) // leftover parts without a manifest are ignored
	}
}
