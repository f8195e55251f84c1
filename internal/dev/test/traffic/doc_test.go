// Package traffic_test compares who-can and diff with what real servers deliver.
//
// # Method
//
// A seed gives an estate: accounts with users, exports, imports, mappings and streams. The test writes it as server configurations, as JWTs
// or as a policy, and starts servers on it. Every user then reads and writes in every way that the test knows. An observer in each account,
// which is in none of the files, publishes marked messages and sees where messages appear. The result is a set of facts, such as "user red1
// got a message that stream G1 stores". Then:
//
//   - who-can must name every user who has a fact about the subject or stream. Otherwise the answer has a miss.
//   - who-can should name no other user. The test prints the share of answers with such a false name. In a long run it must be under 5 %.
//   - The estate gets one or two random edits. If a user has a fact in only one estate of this pair, diff --no-new-access must fail when
//     that estate is the new one.
//
// Some facts are optional: who-can may name the user, but need not. They depend on something that is in no file, such as a client that
// reads on the shared inbox, or a requester that chooses a reply subject.
//
// The servers run in a [testing/synctest] bubble and are connected by pipes. So the test knows when a server has nothing left to do, and
// every message up to that moment was caused by the one user who acted. A leaf node needs TCP, which a bubble cannot wait for. An estate
// with a leaf node therefore has no streams, and the test waits for round trips instead.
//
// The test does not draw buckets, snapshots, clusters, gateways, JetStream domains, imports of the JetStream API, expiry or revocations.
//
// # Running
//
// Without settings, the test runs a few fixed seeds. These environment variables change that:
//
//	ESTATES=3000          the number of estates, and of pairs
//	ESTATE_SEED=1         the first seed; without ESTATES the only one, or a list such as 3,79
//	ESTATE_FORM=policy    skip the estates of other forms: configuration, jwt or policy
//	ESTATE_SHRINK=3       how many failures to shrink and print, each of another kind
//	ESTATE_KIND=text      shrink only the kinds that contain this text; "false name" selects the false names
//	ESTATE_BINARY=path    ask this program, such as an earlier release, instead of the packages of this module
//
// For example:
//
//	ESTATES=3000 go test -v -tags integration -timeout 30m ./internal/dev/test/traffic
//
// # Import
//
// TestImport, with the build tag integration, gives the same estates to init --from. It has flags of its own:
//
//	go test -v -tags integration -run TestImport ./internal/dev/test/traffic -imports 1000 -first-import 1
package traffic_test
