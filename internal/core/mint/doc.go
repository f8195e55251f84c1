// Package mint turns a compiled permission set into a signed user JWT, its .creds text and its CONNECT line, and parses .creds files
// strictly. Start at [Issuer.Mint] in issuer.go. Clock and keys are inputs, so a request always gives the bytes that jwt/v2 would write in
// the same second. Before signing, it checks the size limit and the lifetime, and refuses sealed profiles, credentials without expiry,
// lists that the server would read as allow-all, and text that JSON would alter. It never prints a seed or a JWT.
package mint
