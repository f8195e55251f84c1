package policyfiles_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
)

// TestEnvironmentKeys follows the table of docs/environments.md: each environment means the same as a flat policy.
func TestEnvironmentKeys(t *testing.T) {
	const (
		p      = "profiles: {p: {publish: a}}, "
		limits = "expires: 2d, max_payload: 1KiB, max_subscriptions: 5, source_networks: 10.0.0.0/8"
		stream = "replicas: 3, placement: {cluster: c}, storage: memory, compression: s2, discard: new, duplicate_window: 5s, " +
			"max_age: 2d, max_bytes: 1MiB, max_consumers: 4, max_msg_size: 1KiB, max_msgs: 9, max_msgs_per_subject: 2"
		others = "own: {publish: a, expires: 1d}, old: {publish: a, at_most: {publish: {allow: a}}}"
	)
	for _, c := range []struct{ name, common, env, flat string }{
		{"replicas", p + "streams: {S: {subjects: s, num_replicas: 2}, U: {manage: false}}, buckets: {b: {}}, objects: {o: {}}", "replicas: 3",
			p + "streams: {S: {subjects: s, replicas: 3}, U: {manage: false}}, buckets: {b: {replicas: 3}}, objects: {o: {replicas: 3}}"},
		{"replicas of one store", p + "buckets: {b: {}}", "replicas: 3, buckets: {b: {replicas: 5}}", p + "buckets: {b: {replicas: 5}}"},
		{"expires", "profiles: {p: {publish: a}, " + others + "}", "expires: 2d", "profiles: {p: {publish: a, expires: 2d}, " + others + "}"},
		{"default account", p, "accounts: {main: {connections: 5}}", p + "accounts: {main: {connections: 5}}"},
		{"the first account stays first", p + "accounts: [z, a]", "accounts: {a: {connections: 5}}", p + "accounts: {z: {}, a: {connections: 5}}"},
		{"stream", p + "streams: {S: {subjects: s, max_age: 1d}}", "streams: {S: {" + stream + "}}", p + "streams: {S: {subjects: s, " + stream + "}}"},
		{"bucket", p + "buckets: {b: {max_age: 1h}}", "buckets: {b: {ttl: 2h, history: 3}}", p + "buckets: {b: {ttl: 2h, history: 3}}"},
		{"object store", p + "objects: {o: {ttl: 1h}}", "objects: {o: {ttl: 2h}}", p + "objects: {o: {ttl: 2h}}"},
		{"new profile", p, "profiles: {q: {publish: b}}", "profiles: {p: {publish: a}, q: {publish: b}}"},
		{"common profile", p, "expires: 9d, profiles: {p: {" + limits + "}}", "profiles: {p: {publish: a, " + limits + "}}"},
		{"users", p + "users: {p: [ann]}", "users: {p: [bob]}", p + "users: {p: [bob]}"},
		{"no users", p + "users: {p: [ann]}", "users: {p: []}", p + "users: {}"},
		{"tests", p + "tests: {p: {can: publish a}}", "tests: {p: {cannot: publish b}}", p + "tests: {p: {can: publish a, cannot: publish b}}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			meaningIn := func(env, keys string) map[string]string {
				policy, err := compiling(policyfiles.Parse("policy.yaml", []byte("{policy: shop, "+keys+"}")).In(env))
				if err != nil {
					t.Fatal(err)
				}
				return meaning(policy)
			}
			both := "environments: {staging: {}, prod: {" + c.env + "}}, " + c.common
			for env, flat := range map[string]string{"prod": c.flat, "staging": c.common} {
				if diff := cmp.Diff(meaningIn("", flat), meaningIn(env, both)); diff != "" {
					t.Errorf("(-flat +%s):\n%s", env, diff)
				}
			}
			if cmp.Equal(meaningIn("staging", both), meaningIn("prod", both)) {
				t.Error("the environment changes nothing")
			}
		})
	}
}
