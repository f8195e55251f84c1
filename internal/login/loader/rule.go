package loader

import (
	"cmp"
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
)

// largestBound limits max_items and max_bytes.
const largestBound = 1024

var (
	grantKeys = []string{"profile", "account", "params", "wildcards", "max_items", "max_bytes", "lifetime", "must", "anyone"}
	ruleKeys  = append([]string{"id", "issuer", "when", "refuse"}, grantKeys...)
)

func (l *loader) rule(n source.Node) *login.Rule {
	m := n.Map(ruleKeys...)
	r := &login.Rule{ID: m.Need("id").Text(), Pos: n.Pos(), Lifetime: m.Get("lifetime").Duration(),
		MaxItems: cmp.Or(int(m.Get("max_items").Int(1, largestBound)), login.DefaultMaxItems),
		MaxBytes: cmp.Or(int(m.Get("max_bytes").Int(1, largestBound)), login.DefaultMaxBytes)}
	checkName(m.Get("id"), "id", r.ID)
	if r.ID != "" && slices.ContainsFunc(l.rules.List, func(o *login.Rule) bool { return o.ID == r.ID }) {
		m.Get("id").Reject("two rules have the id "+r.ID, "rename one")
	}
	if at := m.Get("lifetime"); at.Given() && r.Lifetime < time.Second {
		at.Reject("lifetime must be at least one second", "leave it out for the profile's default")
	}
	var issuers []string
	for _, is := range l.rules.Issuers {
		issuers = append(issuers, is.Name)
	}
	r.Issuer = m.Need("issuer").OneOf(issuers...)
	if i := slices.Index(issuers, r.Issuer); i >= 0 {
		r.Kind = l.rules.Issuers[i].Kind
	}
	for _, f := range m.Get("when").Fields() {
		r.When = append(r.When, condition(f))
	}
	if r.Refuses = refuses(m); r.Refuses {
		return r
	}
	if r.Profile = l.profile(m.Need("profile")); r.Profile == nil {
		return r
	}
	accounts := compile.Accounts(l.rules.Contract, l.rules.Topology, r.Profile)
	if r.Account = cmp.Or(m.Get("account").OneOf(accounts...), accounts[0]); r.Account == contract.SystemAccount {
		cmp.Or(m.Get("account"), m.Get("profile")).Reject("no login can be in the system account", "choose another profile or account")
		return r
	}
	l.params(r, m)
	r.Must, r.Anyone = l.must(m.Get("must")), m.Get("anyone").Bool()
	return r
}

func refuses(m source.Map) bool {
	n := m.Get("refuse")
	if !n.Given() {
		return false
	}
	if !n.Bool() && n.IsBool() {
		n.Reject("refuse cannot be false", "leave it out in a rule with a profile")
		return false
	}
	for _, key := range grantKeys {
		if at := m.Get(key); at.Given() {
			at.Reject("a rule that refuses cannot have the key "+key, "remove "+key+" or refuse")
		}
	}
	return true
}

func (l *loader) profile(n source.Node) *contract.Profile {
	name, c := n.Text(), l.rules.Contract
	switch p := c.Profiles[name]; {
	case name == "":
	case p == nil:
		names := contract.DeclaredProfiles(c)
		n.Reject(strings.TrimSuffix(c.Name+" has no profile "+strconv.Quote(name)+"; use "+source.Known(names), "; use "), source.Suggest(name, names))
	case p.Trust == contract.TrustSealed || p.Lifetime.Class == contract.LifetimeNone:
		n.Reject("profile "+name+" is sealed or never expires, so no login can have it", "choose another profile")
	case p.Builtin || slices.Contains(sorted.Values(c.Roles), name) && p.Trust == contract.TrustProvisioning:
		n.Reject("profile "+name+" is reserved for cotalctl itself, so no login can have it", "declare a profile with what the login needs")
	default:
		return p
	}
	return nil
}

func condition(f source.Field) login.Condition {
	path, err := login.ParsePath(f.Name)
	if err != nil {
		f.Key.Reject("claim "+strconv.Quote(f.Name)+" is invalid", err.Error())
	}
	c, n := login.Condition{Claim: path, Kind: contract.CondIn}, f.Value
	items := []source.Node{n}
	if word := n.Reporting(&source.Report{}).Text(); word == "present" || word == "absent" {
		n.Reject("the condition "+strconv.Quote(word)+" is ambiguous", "write {is: "+word+"} or {equals: "+word+"}")
	}
	if n.IsMap() {
		switch m := n.Map("is", "equals", "in", "has", "word"); {
		case n.Len() != 1:
			n.Reject("a condition must have one test (is, equals, in, has or word), not "+strconv.Itoa(n.Len()), "")
			return c
		case n.Has("is"):
			c.Kind, items = contract.CondKind(m.Get("is").OneOf("present", "absent")), nil
		case n.Has("has"):
			c.Kind, items[0] = contract.CondHas, m.Get("has")
		case n.Has("word"):
			word := m.Get("word").Text()
			if c.Kind, c.Values, items = login.CondWord, []any{word}, nil; strings.Contains(word, " ") {
				m.Get("word").Reject("word must be one word, not "+strconv.Quote(word), "")
			}
		case n.Has("equals"):
			items[0] = m.Get("equals")
		default:
			items = m.Get("in").Items()
		}
	}
	for i, item := range items {
		if c.Values = append(c.Values, scalar(item)); reflect.TypeOf(c.Values[i]) != reflect.TypeOf(c.Values[0]) {
			item.Wrong("the type of the first value")
		}
	}
	return c
}

func scalar(n source.Node) any {
	switch {
	case n.IsBool():
		return n.Bool()
	case n.IsInt():
		return json.Number(strconv.FormatInt(n.Int(math.MinInt64, math.MaxInt64), 10))
	}
	return n.Text()
}
