package grantee_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// Masks change no report, for random holders of the shipped profiles with awkward names and damaged entries.
func TestJudgedAlike(t *testing.T) {
	rounds, every, least := 8, 1, 4000
	if !tier.Long {
		rounds, every, least = 1, 3, 150
	}
	drawn := 0
	r := rand.New(rand.NewPCG(1, 2))
	alike, errors := 0, 0
	for _, c := range Shipped(t) {
		for _, topology := range c.Topologies {
			for _, profile := range sorted.Values(c.Profiles) {
				if drawn++; drawn%every != 0 {
					continue
				}
				for n := range rounds {
					samples := compile.Samples(c, profile, "main", n)
					in := samples[r.IntN(len(samples))]
					t.Run(strings.Join([]string{c.Name, topology.Name, profile.Name, in.Name, fmt.Sprint(n)}, " "), func(t *testing.T) {
						fleet := drawnFleet(t, r, c, topology, profile, in.Input)
						if len(fleet) == 0 {
							return // the names do not fit the profile
						}
						x, y := sameReport(t, audit.Config{Contract: c, Topology: topology.Name, Now: Now()}, fleet)
						alike, errors = alike+x, errors+y
					})
				}
			}
		}
	}
	if alike < least || errors < least {
		t.Errorf("%d credentials were judged by class and %d errors found, want at least %d each", alike, errors, least)
	}
}

// holderNames returns names that could confuse a mask: words of the contract and of NATS, placeholders, and substrings of each other.
func holderNames(r *rand.Rand) []string {
	return []string{"bob", "alice", "h1", "h12", "qqq", "qqqqq", "xxx", "chat", "main", "self", "owner", "CREATE", "NEXT", "bob-alice",
		"bob_x", "alice7",
		"svc", "b0b", "records", fmt.Sprint("n", r.IntN(1e6)), "0123456", "DEADBEEF", "another", "another2", "qqqqqqq"}
}

// drawnFleet returns JWTs of four holders of a profile, each once as minted and three times damaged.
func drawnFleet(t *testing.T, r *rand.Rand, c *contract.Contract, topology *contract.Topology, profile *contract.Profile, in compile.Input) (out [][]byte) {
	t.Helper()
	account := compile.Accounts(c, topology, profile)[0]
	var all []string
	for range 4 {
		scope := renamedHolder(r, c, topology, profile, in)
		if scope == nil {
			continue
		}
		set, err := compile.Compile(scope, account)
		if err != nil {
			continue // the names do not fit together
		}
		tags, err := scope.Tags()
		Must(t, err)
		for n := range 4 {
			uc := User(t, AppContract(t), "writer", map[string]any{}, func(uc *jwt.UserClaims) {
				uc.Permissions, uc.Tags, uc.Name = set.JWT(), slices.Clone(tags), fmt.Sprint("user", len(out))
				uc.IssuedAt, uc.Expires = Now().Unix()-100, Now().Unix()+100
			})
			if n > 0 {
				spoil(r, uc, all)
			}
			out = append(out, Signed(t, uc))
		}
		for _, list := range []jwt.StringList{set.JWT().Pub.Allow, set.JWT().Sub.Allow} {
			all = append(all, list...)
		}
	}
	return out
}

// renamedHolder binds a sample with random names that fit its grammars.
func renamedHolder(r *rand.Rand, c *contract.Contract, topology *contract.Topology, profile *contract.Profile, in compile.Input) *compile.Scope {
	own := in
	own.Values = map[string]any{}
	for k, v := range in.Values {
		own.Values[k] = v
	}
	names := holderNames(r)
	for _, param := range profile.Params {
		if _, given := own.Values[param.Name]; !given || param.Type.Kind != contract.TypeScalar || param.Type.Grammar == nil {
			continue
		}
		if name := names[r.IntN(len(names))]; compile.CheckGrammar(param.Type.Grammar, name) == nil {
			own.Values[param.Name] = name
		} else if text := compile.SampleText(param.Type.Grammar, r.IntN(9)); compile.CheckGrammar(param.Type.Grammar, text) == nil {
			own.Values[param.Name] = text
		}
	}
	scope, err := compile.NewScope(c, topology, profile, own)
	if err != nil {
		return nil
	}
	return scope
}

// spoil makes one random change to a credential.
func spoil(r *rand.Rand, uc *jwt.UserClaims, foreign []string) {
	list := &uc.Pub.Allow
	if r.IntN(2) == 0 && len(uc.Sub.Allow) > 0 || len(*list) == 0 {
		list = &uc.Sub.Allow
	}
	if len(*list) == 0 {
		*list = jwt.StringList{"foo.bar"}
	}
	at := r.IntN(len(*list))
	tokens := strings.Split((*list)[at], ".")
	token := r.IntN(len(tokens))
	switch r.IntN(8) {
	case 0:
		tokens[token] = "*"
	case 1:
		tokens = append(tokens[:token], ">")
	case 2:
		tokens[token] = strings.Repeat("q", len(tokens[token]))
	case 3:
		tokens[token] += "x"
	case 4:
		if len(foreign) > 0 {
			*list = append(*list, foreign[r.IntN(len(foreign))])
		}
	case 5:
		uc.Pub.Deny = nil
	case 6:
		names := holderNames(r)
		tokens[token] = names[r.IntN(len(names))]
	case 7:
		if len(uc.Tags) > 0 {
			name, _, _ := strings.Cut(uc.Tags[r.IntN(len(uc.Tags))], ":")
			names := holderNames(r)
			uc.Tags = append(slices.DeleteFunc(uc.Tags, func(tag string) bool { return strings.HasPrefix(tag, name+":") }),
				name+":"+names[r.IntN(len(names))])
		}
	}
	(*list)[at] = strings.Join(tokens, ".")
}
