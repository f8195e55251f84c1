package embedded

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
)

// LookupAccount returns the account JWT that the broker's resolver holds, or "".
func (s *Server) LookupAccount(_ context.Context, account string) (string, error) {
	store, ok := natsServer(s).AccountResolver().(*server.DirAccResolver)
	if !ok {
		return "", errors.New("resolver is not a directory")
	}
	text, err := store.LoadAcc(account)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return text, err
}

// PushAccount stores an account JWT, like a claims update over the system account. A JWT that is not newer than the stored one is ignored.
func (s *Server) PushAccount(_ context.Context, accountJWT string) error {
	claims, err := jwt.DecodeAccountClaims(accountJWT)
	if err != nil {
		return fmt.Errorf("account JWT: %w", err)
	}
	if err := natsServer(s).AccountResolver().Store(claims.Subject, accountJWT); err != nil {
		return fmt.Errorf("store account %s: %w", claims.Subject, err)
	}
	return nil
}
