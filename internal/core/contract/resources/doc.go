// Package resources describes the streams, buckets and consumers that a contract declares for one space, and compares them with what a broker
// has. It does no I/O; provisioning, the doctor and the audit decide what to do about a difference. Start at Declare in declare.go. diff.go
// compares, and consumer_names.go matches consumer names.
package resources
