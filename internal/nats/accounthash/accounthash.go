// Package accounthash resolves the functions with which a subject names an account.
package accounthash

import (
	"crypto/sha256"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

var accountHashCall = lazy.Regexp(`^\{\{\s*[aA]ccount-[hH]ash(-[iI]mport)?\s*\(\s*\)\s*\}\}$`)

// Resolve replaces {{account-hash()}} and {{account-hash-import()}}, as a server does when it loads an import, export or
// mapping. An account is given by its public key, or by its name in a configuration. exporter is "" outside an import.
func Resolve[S ~string](text S, account, exporter string) S {
	if !strings.Contains(string(text), "{{") {
		return text
	}
	tokens := strings.Split(string(text), ".")
	for i, token := range tokens {
		switch call := accountHashCall().FindStringSubmatch(token); {
		case call == nil:
		case call[1] == "":
			tokens[i] = accountHash(account)
		case exporter != "":
			tokens[i] = accountHash(exporter)
		}
	}
	return S(strings.Join(tokens, "."))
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
