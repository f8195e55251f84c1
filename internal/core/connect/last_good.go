package connect

import (
	"fmt"
	"log/slog"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/source"
)

// LastGood wraps read, which reads a file at each reconnect, so that a failed read returns the last good result. Of several failures in a
// row it logs only the first. read may be nil.
func LastGood[T any](read func() (T, error)) func() (T, error) {
	if read == nil {
		return nil
	}
	var mu sync.Mutex
	var last *T
	var logged bool
	return func() (T, error) {
		mu.Lock()
		defer mu.Unlock()
		now, err := read()
		switch {
		case err == nil:
			last, logged = &now, false
		case last == nil:
			return now, err
		case !logged:
			logged = true
			slog.Error("cannot reload a file", "error", err, "hint", "the last good version stays in use")
		}
		return *last, nil
	}
}

// Rereading is like nats.UserCredentials, but uses the last good content if the file cannot be read at a reconnect. See [LastGood].
func Rereading(path string) nats.Option {
	var key nkeys.KeyPair // the key of the most recently requested JWT
	read := LastGood(func() ([]byte, error) {
		text, err := source.ReadFile(path)
		if _, bad := nkeys.ParseDecoratedUserNKey(text); err == nil && bad != nil { // the seed is at the file's end
			err = fmt.Errorf("%s: %w", path, bad)
		}
		return text, err
	})
	return nats.UserJWT(func() (string, error) {
		text, err := read()
		if err != nil {
			return "", err
		}
		key, _ = nkeys.ParseDecoratedUserNKey(text) // read has checked it
		return nkeys.ParseDecoratedJWT(text)
	}, func(nonce []byte) ([]byte, error) { return key.Sign(nonce) })
}
