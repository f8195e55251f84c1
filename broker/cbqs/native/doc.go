// Package native gives the holder of a grant plain NATS access to a CBQS stream.
//
// Compile turns a verified grant into the parameters of the profile holder of the contract cbqs-v2. The credential lets its holder publish
// only below one prefix, which spells the grant. So the NATS server refuses other verbs, lanes and groups, and the Service reads the
// grant from the subject of each request. The Service trusts whoever signs the users of the account front to have verified the grant.
package native
