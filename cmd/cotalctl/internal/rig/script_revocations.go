//go:build integration

package rig

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// fillaccount FILE BYTES: add revocations to an account JWT of ./.cotal, until it has BYTES or up to four fewer.
func fillAccount(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: fillaccount FILE BYTES")
	}
	key := must.Get(must.Get(keydir.Open(ts.MkAbs(".cotal"))).OperatorSigner())
	claims := must.Get(jwt.DecodeAccountClaims(ts.ReadFile(args[0])))
	room := func() int { return (must.Get(strconv.Atoi(args[1])) - len(must.Get(claims.Encode(key))) - 1) * 3 / 4 } // in bytes of JSON
	const entryBytes, keyBytes = 70, 56
	earlier := time.Now().Add(-time.Hour)
	for range room()/entryBytes - 1 {
		raw := sha256.Sum256(fmt.Append(nil, len(claims.Revocations)))
		claims.RevokeAt(string(must.Get(nkeys.Encode(nkeys.PrefixByteUser, raw[:]))), earlier)
	}
	claims.RevokeAt(strings.Repeat("U", room()-entryBytes+keyBytes), earlier)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(must.Get(claims.Encode(key))), 0o600))
}
