package calloutserver

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/login"
)

// AddRows gives the site JetStream in dir, and an account for the rows that the rules require. Call it before Start.
// It returns two credentials of the rules' reader, and a login that may do everything in that account.
func (s *Setup) AddRows(rules *login.Rules, dir string) (readers [2][]byte, admin nats.Option) {
	s.Config += fmt.Sprintf("jetstream {store_dir: %q}\n", dir)
	owner := newKey(nkeys.PrefixByteUser)
	users := fmt.Sprintf("{nkey: %s}", owner.public)
	for i := range readers {
		user := newKey(nkeys.PrefixByteUser)
		g := must(rules.Apply(rules.Reader, nil, login.Connection{UserKey: user.public}))
		claims := jwt.NewUserClaims(user.public)
		claims.Permissions, claims.Tags, claims.Expires = g.Set.JWT(), g.Tags, time.Now().Add(time.Hour).Unix()
		if readers[i] = []byte(user.seed); s.Keys.OperatorMode() {
			readers[i] = must(jwt.FormatUserConfig(must(claims.Encode(s.rows)), readers[i]))
		}
		users += fmt.Sprintf(", {nkey: %s, permissions: {publish: %s, subscribe: %s}}", user.public,
			must(json.Marshal(claims.Pub)), must(json.Marshal(claims.Sub)))
	}
	if s.Keys.OperatorMode() {
		return readers, nats.UserJWTAndSeed(must(jwt.NewUserClaims(owner.public).Encode(s.rows)), owner.seed)
	}
	s.Config = strings.NewReplacer("APP {}", "APP {}\nROWS {jetstream: enabled, users: ["+strings.ReplaceAll(users, `\u003e`, ">")+"]}",
		"account: AUTH,", "account: AUTH, allowed_accounts: [AUTH],").Replace(s.Config)
	return readers, nats.Nkey(owner.public, owner.Sign)
}
