package rig

import (
	"os"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
	"github.com/rogpeppe/go-internal/testscript"
)

// expires DURATION FILE SEED: sign the JWT in FILE again with the key in the file SEED, so that it expires after DURATION, such as -1h.
func expires(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 3 {
		ts.Fatalf("usage: expires DURATION FILE SEED")
	}
	left, err := time.ParseDuration(args[0])
	ts.Check(err)
	claims, err := jwt.Decode(ts.ReadFile(args[1]))
	ts.Check(err)
	key, err := nkeys.FromSeed([]byte(ts.ReadFile(args[2])))
	ts.Check(err)
	claims.Claims().Expires = time.Now().Add(left).Unix()
	token, err := claims.Encode(key)
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte(token), 0o600))
}
