package accounts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// This file signs and pushes JWTs that the directory does not store, or stores only after the push.

// Renew replaces the system credentials that are due. The servers get the new key before the directory does, so that a failed push leaves the
// directory unchanged. The caller holds the lock of [keydir.Dir.Lock].
func (w *Writer) Renew(ctx context.Context, rand io.Reader) error {
	if err := w.pushRenewal(ctx, rand); err != nil {
		return err
	}
	_, err := w.PushAndVerifySystem(ctx) // the push may have replaced another program's revocation
	return err
}

// pushRenewal drafts the next system account and its credentials, pushes the account, and then stores both.
func (w *Writer) pushRenewal(ctx context.Context, rand io.Reader) error {
	lock := w.newPushLock()
	defer lock.release(ctx)
	lock.acquire(ctx, w.Wait) // continue even if a frozen run keeps the lock, or the credentials would expire
	lock.subscribe(ctx)       // a failed acquire may have left this run without a claim
	// Listen before reading the servers again, so that no push of another program is missed.
	w.Links[0].Listen(ctx)
	w.DropReadings()
	serverJWTs, err := w.ServerJWTs(ctx, w.Dir.SystemAccount())
	if err != nil {
		return err
	}
	var next *keydir.Renewal
	err = w.Update(ctx, func(Locked) (err error) {
		next, err = w.Dir.DraftRenewal(serverJWTs, w.Now(), rand)
		return err
	})
	if err != nil {
		return err
	}
	if err := w.Push(ctx, next.JWT); err != nil {
		return err
	}
	w.reportMerged(next.Taken)
	return w.Update(ctx, func(Locked) error { return w.Dir.CommitRenewal(next) })
}

// Push sends a JWT unchanged to the servers of all links. See [Link.Push].
func (w *Writer) Push(ctx context.Context, token string) error {
	w.DropReadings()
	for _, l := range w.Links {
		if err := l.Push(ctx, token); err != nil {
			return err
		}
	}
	return nil
}

// Block makes an account refuse all connections. The directory keeps the account's normal JWT. See [keydir.Dir.Shut].
func (w *Writer) Block(ctx context.Context, accountJWT string, serverJWTs []string, p keydir.Passage, restoreAccount nkeys.KeyPair) error {
	token, err := w.Dir.Shut(accountJWT, serverJWTs, p, restoreAccount, w.Now())
	if err != nil {
		return err
	}
	return w.Push(ctx, token)
}

// PushRestoreAccount pushes a temporary account that imports from a blocked account, and returns its key. See [keydir.Dir.Visitor].
func (w *Writer) PushRestoreAccount(ctx context.Context, a *keydir.Account, p keydir.Passage, prefix string, until time.Time,
	rand io.Reader,
) (nkeys.KeyPair, error) {
	key, token, err := w.Dir.Visitor(a, p, prefix, w.Now(), until, rand)
	if err != nil {
		return nil, err
	}
	if err := w.Links[0].Push(ctx, token); err != nil {
		key.Wipe()
		return nil, err
	}
	return key, nil
}

// Sign signs an account that is kept in an nsc store. The JWT is dated now, but at least one second after last.
func Sign(d keydir.Document, key nkeys.KeyPair, now time.Time, last int64) (string, error) {
	return SignAt(d, key, keydir.After(now, last))
}

// SignAt is [Sign] with a given date.
func SignAt(d keydir.Document, key nkeys.KeyPair, at keydir.Date) (string, error) {
	return keydir.SealAccount(d, key, at)
}

// SwapKey adds one signing key to an account's JWT, removes another, and signs the JWT again. It keeps all other claims, even unknown ones.
func SwapKey(token, add, remove string, key nkeys.KeyPair, now time.Time) (string, error) {
	var doc keydir.Document
	var claims jwt.ClaimsData
	if err := errors.Join(keydir.Payload(token, &doc), keydir.Payload(token, &claims)); err != nil {
		return "", err
	}
	body, ok := doc["nats"].(map[string]any)
	if !ok {
		return "", fmt.Errorf("account %s has no claims", claims.Name)
	}
	keys, _ := body["signing_keys"].([]any)
	keys = slices.DeleteFunc(keys, func(entry any) bool {
		plain, _ := entry.(string)
		return plain != "" && (plain == add || plain == remove)
	})
	body["signing_keys"] = append(keys, add)
	return Sign(doc, key, now, claims.IssuedAt)
}
