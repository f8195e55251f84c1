package provision

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
)

// LookupAccount returns the distinct account JWTs in the servers' resolvers, sorted, with "" for a server that has none. nc must be a
// system-account connection that may publish the lookup. servers is the number of answers to expect, or 0 if unknown.
func LookupAccount(ctx context.Context, nc *nats.Conn, account string, servers int) ([]string, error) {
	var held []string
	err := gather(ctx, nc, fmt.Sprintf(claimsLookup, account), nil, servers, func(body []byte) error {
		held = append(held, string(body))
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("look up account %s: %w", account, err)
	}
	slices.Sort(held)
	return slices.Compact(held), nil
}

const (
	pingConnections = "$SYS.REQ.SERVER.PING.CONNZ"
	pingAccount     = "$SYS.REQ.SERVER.PING.ACCOUNTZ"
)

// LoadAccount makes every server load an account from its resolver, as the account's next client would. It does so with a CONNZ request,
// which nc must be allowed to publish in the system account.
func LoadAccount(ctx context.Context, nc *nats.Conn, account string, servers int) error {
	request := fmt.Appendf(nil, `{"acc":%q,"limit":1}`, account)
	if err := gather(ctx, nc, pingConnections, request, servers, func([]byte) error { return nil }); err != nil {
		return fmt.Errorf("%s: %w", pingConnections, err)
	}
	return nil
}

// accountzAnswer is a server's answer to ACCOUNTZ.
type accountzAnswer struct {
	Server named
	Data   struct {
		Account struct{ JWT string } `json:"account_detail"`
	}
}

// AccountInForce returns the account JWTs that the servers enforce. Use it instead of [LookupAccount] for servers that do not answer
// lookups.
func AccountInForce(ctx context.Context, nc *nats.Conn, account string, servers int) ([]string, error) {
	if err := LoadAccount(ctx, nc, account, servers); err != nil {
		return nil, err
	}
	var held []string
	err := gather(ctx, nc, pingAccount, fmt.Appendf(nil, `{"account":%q}`, account), servers, func(body []byte) error {
		var answer accountzAnswer
		err := json.Unmarshal(body, &answer)
		held = append(held, answer.Data.Account.JWT) // "" where the server does not know the account
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", pingAccount, err)
	}
	slices.Sort(held)
	return slices.Compact(held), nil
}

// AccountByServer returns the JWT that each server enforces, by server id: "" if it does not know the account.
func AccountByServer(ctx context.Context, nc *nats.Conn, account string, servers int) (map[string]string, error) {
	loaded, held := 0, map[string]string{}
	err := collect(ctx, nc, pingConnections, fmt.Appendf(nil, `{"acc":%q,"limit":1}`, account), func(*nats.Msg) (bool, error) {
		loaded++ // see LoadAccount
		return loaded >= servers, nil
	})
	if err != nil {
		return nil, err
	}
	return held, collect(ctx, nc, pingAccount, fmt.Appendf(nil, `{"account":%q}`, account), func(msg *nats.Msg) (bool, error) {
		var a accountzAnswer
		err := json.Unmarshal(msg.Data, &a)
		held[a.Server.ID] = a.Data.Account.JWT
		return len(held) >= loaded, err
	})
}
