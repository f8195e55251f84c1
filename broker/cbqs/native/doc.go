// Package native gives the holder of a grant access to a CBQS stream over plain NATS. Start in service.go.
//
// Compile turns a verified grant into parameters for the profile holder of the contract cbqs-v2. The credential may publish only below one
// prefix, which encodes the grant. The NATS server therefore refuses other verbs, lanes and groups, and the Service reads the grant from
// the subject of each request. The Service trusts the issuer of users in the account front to have verified the grant.
package native
