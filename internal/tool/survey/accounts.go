package survey

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
	"github.com/cotalctl/cotalctl/internal/nats/whoami"
)

// account is what ACCOUNTZ says of one account.
type account struct {
	System    bool `json:"is_system"`
	JetStream bool `json:"jetstream_enabled"`
	JWT       string
	Exports   []struct {
		jwt.Export
		Approved []string `json:"approved_accounts"`
	}
	Imports  []jwt.Import
	Mappings map[string][]struct {
		Subject, Cluster string
		Weight           int
	}
}

// addLoaded adds the accounts that a server has loaded.
func (s *survey) addLoaded() {
	var names []string
	for _, data := range s.ask("the accounts", nil) {
		var z struct{ Accounts []string }
		_ = json.Unmarshal(data, &z) // then this server has none
		names = append(names, z.Accounts...)
	}
	for _, name := range sorted.Set(names) {
		for _, data := range s.ask("some accounts", map[string]any{"account": name}) {
			var z struct {
				Detail *account `json:"account_detail"`
			}
			if json.Unmarshal(data, &z) == nil && z.Detail != nil {
				s.add(name, z.Detail)
			}
		}
	}
}

// add joins one server's version of an account with those of the others. Of two JWTs only one can be read, so it says that they differ.
func (s *survey) add(name string, next *account) {
	had := s.known[name]
	switch {
	case had == nil:
		s.known[name] = next
	case had.JWT != next.JWT:
		s.Unread = sorted.Set(s.Unread, []string{"the servers have different versions of account " + name + ", and only the newest was read"})
		if cmp.Or(cmp.Compare(issuedAt(next.JWT), issuedAt(had.JWT)), cmp.Compare(next.JWT, had.JWT)) > 0 {
			s.known[name] = next
		}
	case next.JWT == "":
		had.JetStream = had.JetStream || next.JetStream
		had.Exports = append(had.Exports, next.Exports...)
		had.Imports = append(had.Imports, next.Imports...)
		if next.Mappings != nil {
			maps.Copy(next.Mappings, had.Mappings)
			had.Mappings = next.Mappings
		}
	}
}

func issuedAt(token string) int64 {
	claims, err := jwt.DecodeAccountClaims(token)
	if err != nil {
		return 0
	}
	return claims.IssuedAt
}

// resolverWait is how long the other resolvers get after the first. A server with a memory resolver never answers.
const resolverWait = time.Second

// addStored adds the accounts that no server has loaded. A cache lists only what it has, and only a full resolver answers a lookup.
func (s *survey) addStored() {
	resolvers := s.all
	resolvers.Wait = min(s.wait, resolverWait)
	lists, err := resolvers.Ask(s.ctx, "$SYS.REQ.CLAIMS.LIST", nil)
	full, noLookup := s.lookUp(s.all.Census.Connected.System, len(lists))
	err = cmp.Or(err, noLookup)
	if err != nil || resolvers.Silent(lists) != nil {
		s.OnlyLoaded = true
		s.Unseen = slice.AppendNew(s.Unseen, "accounts that no client has used since the servers started")
	}
	if err != nil {
		if errors.Is(err, context.DeadlineExceeded) {
			s.note("the accounts", err)
		}
		return
	}
	var keys []string
	for _, list := range lists {
		var own []string
		s.note("the accounts", json.Unmarshal(list.Data, &own))
		keys = append(keys, own...)
	}
	for _, key := range sorted.Set(keys) {
		if s.known[key] != nil || !nkeys.IsValidPublicAccountKey(key) {
			continue
		}
		tokens, err := s.lookUp(key, len(full))
		s.note("some accounts", err)
		for _, token := range slice.Filter(tokens, func(token string) bool { return token != "" }) {
			s.add(key, &account{JWT: token})
		}
		if s.known[key] == nil && err == nil {
			s.note("account "+key, errors.New("only a cache has it"))
		}
	}
}

// lookUp returns the answers of up to so many full resolvers.
func (s *survey) lookUp(key string, resolvers int) (tokens []string, err error) {
	if !s.me.Allows(sysapi.Lookup(key)) || resolvers == 0 {
		return nil, whoami.ErrRefused
	}
	err = sysapi.Gather(s.ctx, s.nc, sysapi.Lookup(key), nil, min(s.wait, resolverWait), func(token []byte) (bool, error) {
		tokens = append(tokens, string(token))
		return len(tokens) >= resolvers, nil
	})
	return tokens, err
}
