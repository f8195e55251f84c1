package large

import (
	"fmt"
	"strings"
)

// usersPerProfile is the proportion of the inputs in [BesidePolicy].
const usersPerProfile = 5

// BesidePolicy has, by name, inputs of n hand-written users in nats.conf, and a policy in shop.yaml with a fifth as many profiles. The
// audit must ask for each JetStream grant of a user whether a profile gives it too.
var BesidePolicy = map[string]func(n int) Files{
	"alike":     alikeBesidePolicy,
	"differing": differingBesidePolicy,
}

// alikeBesidePolicy has users who may all use every consumer.
func alikeBesidePolicy(n int) Files {
	return besidePolicy(n, lines(n, user("old", may("$JS.API.CONSUMER.> d1.job%[1]d", "_INBOX.>"))))
}

// differingBesidePolicy has users who each have their own consumer on a stream of the policy, and their own keys in its bucket.
func differingBesidePolicy(n int) Files {
	var users strings.Builder
	for i := range n {
		consumer := fmt.Sprintf("S%d.old%d", i%10, i)
		grants := "$JS.API.CONSUMER.CREATE." + consumer + ".> $JS.API.CONSUMER.MSG.NEXT." + consumer + " $JS.ACK." + consumer + ".> "
		grants += "$JS.API.DIRECT.GET.KV_carts.$KV.carts.old%[1]d.> $KV.carts.old%[1]d.> d1.job%[1]d"
		fmt.Fprintf(&users, user("old", may(grants, "_INBOX.>")), i)
	}
	return besidePolicy(n, users.String())
}

func besidePolicy(n int, users string) Files {
	var policy strings.Builder
	policy.WriteString("policy: shop\nstreams:\n" + lines(10, "  S%d: {subjects: d%[1]d.>}\n") + "buckets:\n  carts: {ttl: 24h}\nprofiles:\n")
	profiles := n / usersPerProfile
	for i := range profiles {
		fmt.Fprintf(&policy, "  p%d: {publish: d%d.p%[1]d, consume: {stream: S%[3]d}, serve: call.p%[1]d, request: call.p%[4]d,\n",
			i, i%10, (i+1)%10, (i+1)%profiles)
		policy.WriteString("    kv: {bucket: carts, keys: '{user}.>', do: [read, write]}}\n")
	}
	return Files{"shop.yaml": policy.String(), "nats.conf": "jetstream {}\nauthorization { users = [\n" + users + "]}\n"}
}
