//go:build bench && unix

package bench

import (
	"crypto/ed25519"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

func BenchmarkMint(b *testing.B) {
	params := agentParams(nil)
	issuer, signingKey := newIssuer()
	compiled := request(params)
	prepared, scoped, perms := compiled, scopedRequest(params), compiled.Set.JWT()
	prepared.Set, prepared.Prepared = nil, must.Get(mint.Prepare(compiled.Set))
	if size := len(must.Get(issuer.Mint(scoped)).JWT); size > 900 {
		b.Fatalf("scoped JWT, got %d bytes, want 900 or less", size)
	}

	ours := func(r mint.Request) func(*testing.B) {
		return timing.Loop(func() error {
			r.UserSeed, r.Now = newSeed(), time.Now()
			_, err := issuer.Mint(r)
			return err
		})
	}
	bare := func(r mint.Request) func(*testing.B) {
		token, key := must.Get(issuer.Mint(r)).JWT, ed25519.NewKeyFromSeed(newSeed())
		signed := []byte(token[:strings.LastIndexByte(token, '.')])
		return func(b *testing.B) {
			timing.Loop(func() error {
				_, _, err := ed25519.GenerateKey(nil)
				ed25519.Sign(key, signed)
				return err
			})(b)
			b.ReportMetric(float64(len(token)), "JWT-bytes")
		}
	}
	plain := func(r mint.Request) func(*testing.B) {
		return timing.Loop(func() error {
			c := jwt.NewUserClaims(must.Get(must.Get(nkeys.CreateUser()).PublicKey()))
			c.IssuerAccount, c.Expires, c.Tags = issuer.Account(), time.Now().Add(r.Profile.Lifetime.Default).Unix(), slices.Clone(r.Tags)
			if r.Scoped {
				c.SetScoped(true)
			} else {
				c.Name, c.Permissions = r.Name, perms
				c.AllowedConnectionTypes = jwt.StringList{jwt.ConnectionTypeStandard, jwt.ConnectionTypeWebsocket}
			}
			_, err := c.Encode(signingKey)
			return err
		})
	}
	timing.Turns(b, 40, timing.Ways{
		"bare": bare(compiled), "compiled": ours(compiled), "prepared": ours(prepared), "plain": plain(compiled),
		"scoped-bare": bare(scoped), "scoped": ours(scoped), "scoped-plain": plain(scoped),
		"compile": timing.Loop(func() error { _, err := compile.Compile(scopeOf(agent(), params, ""), ""); return err }),
		"whole":   timing.Loop(func() error { _, err := must.Get(issuer.Mint(request(params))).Creds(); return err }),
	})
}

// scopedRequest asks for the same user with tags alone. Parameters that cannot be tags are fixed in the template.
func scopedRequest(params map[string]any) mint.Request {
	fixed := map[string]any{compile.SpaceParam: params[compile.SpaceParam]}
	for _, p := range agent().Params {
		if v, ok := params[p.Name]; ok && p.Type.Kind != contract.TypeScalar && p.Type.Kind != contract.TypeList {
			fixed[p.Name] = v
		}
	}
	template := must.Get(compile.NewTemplate(measured(), topology(), agent(), compile.Input{Values: fixed}, ""))
	scope := scopeOf(agent(), params, "")
	tags := must.Get(template.UserTags(scope))
	must.OK(template.Same(scope, tags, compile.PlaceholderKey))
	return mint.Request{Set: template.Set, Scoped: true, Profile: agent(), UserSeed: newSeed(), Tags: tags, Now: time.Now()}
}

func BenchmarkWholeSpace(b *testing.B) {
	ways := timing.Ways{}
	for _, n := range []int{25, 50} {
		ways[fmt.Sprint("user/", n)], ways[fmt.Sprint("space/", n)] = compiling(callerOf(n)), compiling(wholeSpace(n)...)
	}
	timing.Turns(b, 40, ways)
}

type holder struct {
	profile *contract.Profile
	params  map[string]any
}

// compiling compiles each holder in every account of its profile.
func compiling(holders ...holder) func(*testing.B) {
	return func(b *testing.B) {
		var sets, sum int
		for b.ReportAllocs(); b.Loop(); {
			sets, sum = 0, 0
			for _, h := range holders {
				scope := scopeOf(h.profile, h.params, "")
				for _, account := range compile.Accounts(measured(), topology(), h.profile) {
					sets, sum = sets+1, sum+entries(must.Get(compile.Compile(scope, account)))
				}
			}
		}
		b.ReportMetric(float64(sets), "sets")
		b.ReportMetric(float64(sum), "entries")
	}
}

// numbered returns n copies of an object, each with prefix and its number under key.
func numbered(n int, key, prefix string, object map[string]any) (list []any) {
	for i := range n {
		own := maps.Clone(object)
		own[key] = fmt.Sprint(prefix, i+1)
		list = append(list, own)
	}
	return list
}

// callerOf is an agent that may call 12 commands of each of n endpoints.
func callerOf(n int) holder {
	targets := []any{"self", "owner"}
	commands := append(numbered(6, "name", "command-", map[string]any{"class": "ephemeral", "rails": []any{"one", "all"}, "targets": targets}),
		numbered(6, "name", "action-", map[string]any{"class": "journal", "action": true, "targets": targets})...)
	capabilities := numbered(n, "endpoint", "com.acme.e", map[string]any{"commands": commands})
	return holder{agent(), agentParams(map[string]any{"capabilities": capabilities})}
}

// wholeSpace has every profile once, and those with an endpoint once for each of n endpoints.
func wholeSpace(n int) (holders []holder) {
	served := map[string]any{"pools": []any{"gpu"},
		"commands": numbered(12, "name", "command-", map[string]any{"class": "journal", "action": true})}
	for _, p := range sorted.Values(measured().Profiles) {
		params, perEndpoint := compile.Samples(measured(), p, "main", 0)[0].Input.Values, map[string]any{}
		for _, param := range p.Params {
			if v, ok := served[param.Name]; ok || param.Name == "endpoint" {
				perEndpoint[param.Name] = v
			}
		}
		if _, ok := perEndpoint["endpoint"]; p == agent() {
			holders = append(holders, callerOf(n))
		} else if !ok {
			holders = append(holders, holder{p, params})
		} else {
			maps.Copy(params, perEndpoint)
			for _, own := range numbered(n, "endpoint", "com.acme.e", params) {
				holders = append(holders, holder{p, own.(map[string]any)})
			}
		}
	}
	return holders
}
