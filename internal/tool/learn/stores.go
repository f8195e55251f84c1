package learn

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// store is a stream, bucket or object store, with its section of the policy.
type store struct{ section, name string }

func (n *need) store() store {
	switch c := n.call; {
	case strings.HasPrefix(c.Op, "kv "):
		return store{"buckets", c.Bucket}
	case strings.HasPrefix(c.Op, "object "):
		return store{"objects", c.Bucket}
	case c.Stream == "" || strings.HasPrefix(c.Stream, "KV_") || strings.HasPrefix(c.Stream, "OBJ_"):
		return store{}
	}
	return store{"streams", n.call.Stream}
}

// storeNamed returns the store that has a stream of this name.
func storeNamed(stream string) store {
	if name, ok := strings.CutPrefix(stream, "KV_"); ok {
		return store{"buckets", name}
	}
	if name, ok := strings.CutPrefix(stream, "OBJ_"); ok {
		return store{"objects", name}
	}
	return store{"streams", stream}
}

// resource returns the policy's declaration of a store in the account of the program's profile, or nil.
func (p *program) resource(policy *Policy, st store) *contract.Resource {
	profile := policy.profile(p.Profile)
	if profile == nil {
		return nil
	}
	for _, r := range policy.Contract.Resources { // at most one matches
		if r.Home == profile.Home && storeOf(r) == st {
			return r
		}
	}
	return nil
}

func storeOf(r *contract.Resource) store {
	switch {
	case r.Object:
		return store{"objects", strings.TrimPrefix(r.Name.Source, "OBJ_")}
	case r.Bucket:
		return store{"buckets", r.Name.Source}
	}
	return store{"streams", r.Name.Source}
}

// StoreKey returns a free key for a store of an account. That is its name, unless another store has it.
func StoreKey(name, account string, taken func(key string) bool) string {
	key := name
	for n := 1; taken(key); n++ {
		key = name[:min(len(name), 40)] + "-" + strings.TrimRight(account[:min(len(account), 16)], "-_")
		if n > 1 {
			key += fmt.Sprint("-", n)
		}
	}
	return key
}

// key returns the key under which the policy has a store of the program, or would get it.
func (l *learner) key(p *program, st store) string {
	if r := p.resource(l.policy, st); r != nil {
		return r.ID
	}
	c := l.policy.Contract
	home := c.Profiles[p.Profile].Home
	if other := c.Resources[st.name]; other != nil && other.Home != home && p.accounts() == nil {
		return st.name // the profile may be in the wrong account, and loading the policy says so
	}
	return StoreKey(st.name, home, func(key string) bool { return c.Resources[key] != nil })
}

// declare returns the declaration of a store that the policy does not have yet.
func (l *learner) declare(p *program, st store) ([]yamledit.Change, error) {
	if st.name == "" {
		return nil, nil
	}
	c, key := l.policy.Contract, l.key(p, st)
	if c.Resources[key] != nil {
		return nil, nil
	}
	if !contract.IsName(st.name) || yamledit.IsKeyword(st.name) {
		return nil, &problem.Problem{What: fmt.Sprintf("a policy cannot name the store %q", st.name),
			Hint: "use a name of letters, digits, '-' and '_' that begins with a letter"}
	}
	body, domain := l.uses(p, st)
	fields, known := settings(st, body)
	change := yamledit.Change{Path: []string{st.section, key}, Before: "profiles"}
	switch {
	case domain != "":
		fields = []string{"manage: false", "domain: " + scalar(domain)}
	case key != st.name, p.ceiling != nil:
		fields = []string{"manage: false"}
	case !known:
		fields, change.Comment = []string{"manage: false"}, "apply does not create it, unless you write its settings here"
	}
	if key != st.name {
		fields = append(fields, "name: "+scalar(st.name))
	}
	if topology, _ := c.Topology(""); c.Profiles[p.Profile].Home != topology.Accounts[0] {
		fields = append(fields, "account: "+scalar(c.Profiles[p.Profile].Home))
	}
	change.Value = "{" + strings.Join(fields, ", ") + "}"
	return []yamledit.Change{change}, nil
}

// neighbours returns the programs in the account of p, p included.
func (l *learner) neighbours(p *program) []*program {
	home := l.policy.profile(p.Profile).Home
	return slice.Filter(l.programs, func(o *program) bool { return l.policy.profile(o.Profile).Home == home })
}

// uses returns the request with which a program of p's account configured a store, and the domain in which it was used. Each can be "".
func (l *learner) uses(p *program, st store) (body, domain string) {
	for _, other := range l.neighbours(p) {
		for _, n := range slice.Filter(other.needs, func(n *need) bool { return n.store() == st }) {
			if n.configuresStore() && (body == "" || n.ErrCode == 0) {
				body = n.Body
			}
			if api := strings.Split(n.call.API, "."); len(api) == 3 {
				domain = api[1]
			}
		}
	}
	return body, domain
}

// bucketImplies are the settings that follow from being a bucket or an object store.
var bucketImplies = []string{"allow_direct", "allow_rollup_hdrs", "deny_delete", "discard", "duplicate_window"}

// settings translates the request that creates a store. It reports false if a policy cannot state all of it.
func settings(st store, body string) (fields []string, ok bool) {
	var config map[string]json.RawMessage
	if json.Unmarshal([]byte(body), &config) != nil {
		return nil, false
	}
	aliases := map[string]string{"num_replicas": "replicas"}
	if st.section == "streams" {
		var subjects []string
		if json.Unmarshal(config["subjects"], &subjects) != nil || len(subjects) == 0 {
			subjects = []string{st.name} // the server's default
		}
		if !writable(strings.Join(subjects, ".")) {
			return nil, false
		}
		fields = append(fields, "subjects: "+list(subjects))
	} else if aliases["max_age"] = "ttl"; st.section == "buckets" {
		aliases["max_msgs_per_subject"] = "history"
	}
	for _, key := range matrix.StreamKeys() {
		raw := config[key.Name]
		unset := slices.Contains([]string{"", "0", "null", "{}", "[]", fmt.Sprint(key.Default)}, strings.Trim(string(raw), `"`))
		if unset || key.Name == "name" || key.Name == "subjects" || st.section != "streams" && slices.Contains(bucketImplies, key.Name) {
			continue
		}
		value := setting(key, raw)
		if value == "" {
			return nil, false
		}
		fields = append(fields, cmp.Or(aliases[key.Name], key.Name)+": "+value)
	}
	return fields, true
}

// setting formats one stream setting for a policy, or returns "" if the value is invalid for its key.
func setting(key matrix.ConfigKey, raw json.RawMessage) string {
	var number int64
	switch text := strings.Trim(string(raw), `"`); {
	case key.Kind == matrix.KeyBool && text == "true", slices.Contains(key.Enum, text):
		return text
	case key.Kind == matrix.KeyFixed || json.Unmarshal(raw, &number) != nil:
		return ""
	case key.Kind != matrix.KeyDuration:
		return text
	}
	d := time.Duration(number)
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute} {
		if d%unit == 0 {
			return fmt.Sprintf("%d%c", d/unit, "dhm"[i])
		}
	}
	return d.String()
}
