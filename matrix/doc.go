// Package matrix loads policies (one file) and contracts (a directory), cross-checks them and returns Go values. It refuses unknown keys
// and names and reports all errors at once, with positions. It also owns the embedded contracts, the JSON Schemas and the scaffolds.
// Package compile decides what a row means on the broker.
//
// Start in policy.go for policies, and in policy_operations.go for publish, kv, consume and the like. Start in load.go for contracts: the
// other files are named after the YAML file that they read.
package matrix
