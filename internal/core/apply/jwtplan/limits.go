package jwtplan

import (
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// LimitIn returns the field of an account's claims that holds one of a policy's limits.
func LimitIn(claims *jwt.AccountClaims, key string) *int64 {
	l := &claims.Limits
	return map[string]*int64{contract.LimitConnections: &l.Conn, contract.LimitDisk: &l.DiskStorage, contract.LimitMemory: &l.MemoryStorage,
		contract.LimitStreams: &l.Streams, contract.LimitConsumers: &l.Consumer}[key]
}
