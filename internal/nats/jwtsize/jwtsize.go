// Package jwtsize says when an account's JWT is running out of room for revocations.
package jwtsize

import (
	"cmp"
	"fmt"

	"github.com/nats-io/jwt/v2"
)

// revocationSize is how many bytes the revocation of one user adds to an account's JWT.
const revocationSize = 94

// RevocationsRemedy says how to make room for revocations.
const RevocationsRemedy = "cotalctl revoke '*' replaces all revocations with one, and every user then needs a new credential"

// RevocationsWarning returns a warning if an account's revocations use three quarters of the room that its JWT has for them, or else "".
// size is that of the JWT. limit is the largest JWT that can be signed and pushed, or 0 if that is unknown.
func RevocationsWarning(revoked jwt.RevocationList, size, limit int) string {
	limit = min(jwt.MaxTokenSize, cmp.Or(limit, jwt.MaxTokenSize))
	left := max(0, limit-size) / revocationSize
	if len(revoked) <= max(1, 3*left) {
		return ""
	}
	return fmt.Sprintf("has %d revocations, and room for only about %d more", len(revoked), left)
}
