package provision

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
)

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

// AccountInForce returns the account JWTs that the servers enforce. Use it instead of [LookupAccount] for servers that do not answer
// lookups.
func AccountInForce(ctx context.Context, nc *nats.Conn, account string, servers int) ([]string, error) {
	if err := LoadAccount(ctx, nc, account, servers); err != nil {
		return nil, err
	}
	var held []string
	err := gather(ctx, nc, pingAccount, fmt.Appendf(nil, `{"account":%q}`, account), servers, func(body []byte) error {
		var answer struct {
			Data struct {
				Account struct {
					JWT string `json:"jwt"`
				} `json:"account_detail"`
			} `json:"data"`
		}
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
