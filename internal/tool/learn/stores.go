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

// declare returns the declaration of a store that the policy does not have yet.
func (l *learner) declare(p *program, st store) ([]yamledit.Change, error) {
	c := l.policy.Contract
	if st.name == "" || c.Resources[st.name] != nil {
		return nil, nil
	}
	if !contract.IsName(st.name) || isKeyword(st.name) {
		return nil, &problem.Problem{What: fmt.Sprintf("a policy cannot name the store %q", st.name),
			Hint: "use a name of letters, digits, '-' and '_' that begins with a letter"}
	}
	var body, domain string
	for _, other := range l.programs {
		for _, n := range slice.Filter(other.needs, func(n *need) bool { return n.store() == st }) {
			if n.configuresStore() && (body == "" || n.ErrCode == 0) {
				body = n.Body
			}
			if api := strings.Split(n.call.API, "."); len(api) == 3 {
				domain = api[1]
			}
		}
	}
	fields, known := settings(st, body)
	change := yamledit.Change{Path: []string{st.section, st.name}, Before: "profiles"}
	if domain != "" {
		fields = []string{"manage: false", "domain: " + scalar(domain)}
	} else if !known {
		fields, change.Comment = []string{"manage: false"}, "apply does not create it, unless you write its settings here"
	}
	if topology, _ := c.Topology(""); c.Profiles[p.Profile].Home != topology.Accounts[0] {
		fields = append(fields, "account: "+scalar(c.Profiles[p.Profile].Home))
	}
	change.Value = "{" + strings.Join(fields, ", ") + "}"
	return []yamledit.Change{change}, nil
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
