package keydir

import (
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
)

// SignAccount signs an account as another program would, at a chosen time.
func SignAccount(c *jwt.AccountClaims, operator nkeys.KeyPair, now time.Time) (string, error) {
	return encode(c, &c.ClaimsData, operator, now)
}

// Write replaces a file of the directory.
func (d *Dir) Write(rel, text string) error {
	_, err := d.write(rel, []byte(text))
	return err
}
