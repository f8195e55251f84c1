package rotate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// serverAccounts returns the servers' JWTs of the accounts, so that a new operator can keep the revocations in them. It reads the resolver folders
// on this machine and, with --server, asks the running servers. warning names the recorded servers that could not be read.
func serverAccounts(s *space.Space, accounts []*keydir.Account) (tokens []string, warning string, err error) {
	keys := []string{s.Dir.SystemAccount()}
	for _, a := range accounts {
		keys = append(keys, a.Public)
	}
	known, err := s.Dir.Servers()
	if err != nil {
		return nil, "", err
	}
	tokens = s.Dir.Resolved("", keys) // the JWTs in the resolver folder of the directory's own store
	var read, unread []string         // the addresses of the servers whose JWTs were found on this machine, and of the others
	for _, server := range known {
		if server.Store == "" { // the server uses the directory's own store, which was read above
			continue
		}
		if found := s.Dir.Resolved(server.Store, keys); len(found) > 0 {
			tokens = append(tokens, found...)
			read = append(read, server.Address)
		}
	}
	if s.Request.Server != "" {
		asked, err := askServers(s, keys)
		return append(tokens, asked...), "", err
	}
	for _, server := range known {
		if !slices.Contains(read, server.Address) && !slices.Contains(unread, server.Address) {
			unread = append(unread, server.Address)
		}
	}
	if len(unread) > 0 {
		warning = fmt.Sprintf("revocations that only %s knows are dropped; to keep them, name it with --server while it runs",
			strings.Join(unread, ", "))
	}
	return tokens, warning, nil
}

// askServers looks up accounts on every running server. It sets s.Contract to the first space's, which names the system credentials.
func askServers(s *space.Space, keys []string) (tokens []string, err error) {
	names, err := s.Dir.Spaces()
	if err != nil || len(names) == 0 {
		return nil, err
	}
	rec, err := record.Read(s.Request.Dir, names[0])
	if err == nil {
		s.Contract, err = record.ContractOf(rec)
	}
	if err != nil {
		return nil, err
	}
	s.Attach() // passes the contract on to s.Servers
	defer s.Servers.Close()
	if err := target.InTurn(s.Servers.Start, s.Servers.LinkAll, s.Servers.CheckAllReached); err != nil {
		return nil, err
	}
	for _, key := range keys {
		serverJWTs, err := s.Servers.JWTsOf(key)
		if err != nil {
			return nil, err
		}
		tokens = append(tokens, serverJWTs...)
	}
	return tokens, nil
}
