package login_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/login/service"
)

// drawnRule is an independent model of a rule. Each parameter is a constant, or comes from the claim of the same name.
type drawnRule struct {
	profile   *contract.Profile
	constants map[string]any
}

var drawnParams = map[string][]string{
	"writer": {"user", "topics"}, "guest": nil, "observer": nil, "operator": {"owner", "actor", "allowPublish"},
	"agent": {"owner", "actor", "uid", "reads", "allowSubscribe", "allowPublish"},
}

// drawValues draws from few values, so that some logins come from the cache.
func drawValues(r *rand.Rand) map[string]any {
	one := func(of ...any) any { return of[r.IntN(len(of))] }
	some := func(of ...any) []any {
		r.Shuffle(len(of), func(i, j int) { of[i], of[j] = of[j], of[i] })
		return of[:r.IntN(len(of)+1)]
	}
	return map[string]any{"user": one("alice", "Alice", "b-o_b"), "topics": some("a", "b", "c"), "actor": one("x", "Y_1"),
		"owner": one("local", "u_"+strings.Repeat("b", 26)), "uid": fmt.Sprintf("%026d", r.Int64()), "reads": one("direct", "mediated"),
		"allowSubscribe": some("a", "a.b", "a.>", "c.*.d"), "allowPublish": some("a", "a.b", "e")}
}

// drawRules returns three rules. Rule i asks for the role i.
func drawRules(r *rand.Rand, c *contract.Contract, profiles []string) (model []drawnRule, text string) {
	for i := range 3 {
		name, values, params := profiles[r.IntN(len(profiles))], drawValues(r), map[string]any{}
		drawn := drawnRule{c.Profiles[name], map[string]any{}}
		for _, p := range drawnParams[name] {
			if params[p] = "{act." + p + "}"; r.IntN(3) == 0 {
				params[p], drawn.constants[p] = values[p], values[p]
			}
		}
		text += fmt.Sprintf("\n- id: R%d\n  issuer: sso\n  when: {realm_access.roles: {has: '%[1]d'}}\n  profile: %s\n  params: %s",
			i, name, must.Get(json.Marshal(params)))
		if name == "agent" {
			text += "\n  wildcards: [allowSubscribe]"
		}
		model = append(model, drawn)
	}
	return model, text
}

// minted is the part of a JWT that the test compares. Pub and Sub are compared byte for byte.
type minted struct {
	Pub, Sub json.RawMessage
	Tags     []string
}

func (d drawnRule) compiled(c *contract.Contract, claims map[string]any, id string) minted {
	values := map[string]any{"space": "main"}
	if !c.Policy {
		values["connId"] = id
	}
	for _, p := range drawnParams[d.profile.Name] {
		if values[p] = d.constants[p]; values[p] == nil {
			values[p] = claims[p]
		}
	}
	topology, _ := c.Topology("")
	scope := must.Get(compile.NewScope(c, topology, d.profile, compile.Input{Values: values}))
	set := must.Get(compile.Compile(scope, "")).JWT()
	tags := must.Get(scope.Tags())
	if !c.Policy {
		tags = append(tags, "contract:"+c.Name)
	}
	return minted{must.Get(json.Marshal(set.Pub)), must.Get(json.Marshal(set.Sub)), tags}
}

func serve(t *testing.T, rules *login.Rules) *service.Service {
	signer := calloutkeys.Signer{Account: must.Get(must.Get(nkeys.CreateAccount()).PublicKey()), Seed: string(must.Get(must.Get(nkeys.CreateAccount()).Seed()))}
	k := &calloutkeys.Keys{Space: rules.Space, Topology: rules.Topology.Name, UserJWT: "operator mode", Accounts: map[string]calloutkeys.Signer{}}
	for _, account := range rules.Accounts() {
		k.Accounts[account] = signer
	}
	s := must.Get(service.New(service.Config{Keys: k, Load: func() (*login.Rules, error) { return rules, nil }}))
	t.Cleanup(func() { s.Drain() })
	return s
}

func TestServiceMintsWhatCompileGives(t *testing.T) {
	sso := must.Get(local.Start())
	defer sso.Close()
	for seed := range uint64(20) {
		r, c, profiles := rand.New(rand.NewPCG(seed, 0)), shop(), []string{"writer", "writer", "guest"}
		if seed%2 == 1 {
			c, profiles = cotal(), []string{"agent", "agent", "operator", "observer"}
		}
		model, text := drawRules(r, c, profiles)
		rules := load(c, text)
		rules.Issuers[0] = sso.Issuer("sso")
		rules.Issuers[0].Keys = sso.KeySet()
		handle := serve(t, rules).Callout().Handler
		for range 10 {
			a, b, values, id := r.IntN(3), r.IntN(3), drawValues(r), fmt.Sprintf("id%030d", r.Int64())
			claims := sso.Keycloak("alice", []string{strconv.Itoa(a), strconv.Itoa(b)}, time.Now(), time.Hour)
			claims["act"] = values
			answer := must.Get(handle(t.Context(), &jwt.AuthorizationRequest{UserNkey: userKey, Server: jwt.ServerID{Version: "2.15.3"},
				ClientInformation: jwt.ClientInformation{Kind: "Client", Type: "nats", Host: "127.0.0.1"},
				ConnectOptions:    jwt.ConnectOptions{Token: must.Get(sso.Sign(claims)), Username: id}}))
			var got struct {
				Name string
				Nats minted
			}
			must.Get(0, json.Unmarshal(must.Get(base64.RawURLEncoding.DecodeString(strings.Split(answer.JWT, ".")[1])), &got))
			if diff := cmp.Diff(model[min(a, b)].compiled(c, values, id), got.Nats); diff != "" {
				t.Fatalf("seed %d, rules %s\n%s", seed, text, diff)
			}
			dry := must.Get(rules.Apply(rules.List[min(a, b)], claims, login.Connection{User: id}))
			if dry.JWTBytes != len(answer.JWT) || dry.Name != got.Name {
				t.Fatalf("seed %d: minted %s in %d bytes, the dry run says %s in %d", seed, got.Name, len(answer.JWT), dry.Name, dry.JWTBytes)
			}
		}
	}
}
