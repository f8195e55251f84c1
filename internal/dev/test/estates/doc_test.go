// Package estates_test compares the audit with a live nats-server on small, realistic estates.
//
// The inputs and expectations are model-labelled: a language model wrote them, and no person has reviewed them. The server confirms the
// result of every probe. Which code describes that result, and which setups count as sound, is the model's judgment.
// The inputs follow common practice and these pages:
//
//   - github.com/nats-io/nats.docs: accounts.md, authorization.md, configuring_subject_mapping.md, leafnode_conf.md, mqtt_config.md,
//     signing_keys.md
//   - github.com/ConnectEverything/nats-by-example: examples/auth/private-inbox-jwt, examples/auth/sys-account
//   - github.com/nats-io/k8s: helm/charts/nats/README.md
//
// A row is a directory in testdata/*.txtar. It has a server.conf or a configmap.yaml, a claims.yaml if it uses JWTs (see mint), and a
// file "probes". Inputs may call macros such as @jwt(APP) (see macro). The lines of "probes" are:
//
//	sound                  the audit must report no error at all
//	-js                    the server runs with this flag
//	env NAME=VALUE...      variables that only the server has; with shared-env the audit has them too
//	audit FILE             audit this file instead of the whole directory
//	peer ACCOUNT           add an unrestricted user "peer", which the audit does not see, as the other end of probes
//	streams                the peer creates the stream ORDERS, its consumer "worker" and the bucket "flags"
//	works|fails PROBE [=> EXPECTATION, ...]
//	if|unless FACT: LINE   a probe whose result depends on the version of the server (see conditions)
//
// See probe for the probes. An expectation says what the live result means for the report:
//
//	A001|A004 [NAME]       there is a finding with one of these codes, about NAME if given
//	shown A035 [NAME]      the same, and the text form prints it without -v
//	no A001 [NAME]         there is no such finding
//	says WORD              the report contains the word
//	rejected TEXT          the audit refuses the input with an error or hint that contains the text
//
// Any other error is false, unless its witness works on the server or its code is in factsOfTheFile.
package estates_test
