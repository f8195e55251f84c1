// Package accounthash resolves the functions with which a subject names an account.
package accounthash

import (
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

var accountHashCall = lazy.Regexp(`^\{\{\s*[aA]ccount-[hH]ash(-[iI]mport|-[lL]eaf-[rR]emote)?\s*\(\s*\)\s*\}\}$`)

// Resolve replaces {{account-hash()}} and {{account-hash-import()}}, as a server does when it loads an import, export or
// mapping. An account is given by its public key, or by its name in a configuration. exporter is "" outside an import.
func Resolve[S ~string](text S, account, exporter string) S {
	return S(resolve(string(text), account, "-import", exporter))
}

// ResolveLeaf is [Resolve] for the denies of a leaf node's remote, where {{account-hash-leaf-remote()}} is the account on the hub.
func ResolveLeaf(text, account, remote string) string {
	return resolve(text, account, "-leaf-remote", remote)
}

// Unresolved reports whether a subject still has such a function. A server drops an import or mapping that has one in the wrong place.
func Unresolved[S ~string](texts ...S) bool {
	return slices.ContainsFunc(texts, func(text S) bool {
		return strings.Contains(string(text), "{{") && slices.ContainsFunc(strings.Split(string(text), "."), accountHashCall().MatchString)
	})
}

// resolve replaces the plain function by the hash of account, and the one with a suffix by that of other.
func resolve(text, account, suffix, other string) string {
	if !strings.Contains(text, "{{") {
		return text
	}
	tokens := strings.Split(text, ".")
	for i, token := range tokens {
		switch call := accountHashCall().FindStringSubmatch(token); {
		case call == nil:
		case call[1] == "":
			tokens[i] = accountHash(account)
		case other != "" && strings.EqualFold(call[1], suffix):
			tokens[i] = accountHash(other)
		}
	}
	return strings.Join(tokens, ".")
}

// accountHash is getHash of nats-server.
func accountHash(name string) string {
	const digits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	sum := sha256.Sum256([]byte(name))
	hash := sum[:8]
	for i, b := range hash {
		hash[i] = digits[int(b)%len(digits)]
	}
	return string(hash)
}
