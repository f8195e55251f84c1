package space

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// serverAccounts returns the JWTs that servers have for the accounts: those in resolver folders on this machine and, with --server, those
// of the running servers. warning names the recorded servers that it could not read.
func (s *Space) serverAccounts(accounts []*keydir.Account) (tokens []string, warning string, err error) {
	keys := []string{s.dir.SystemAccount()}
	for _, a := range accounts {
		keys = append(keys, a.Public)
	}
	known, err := s.dir.Servers()
	if err != nil {
		return nil, "", err
	}
	tokens = s.dir.Resolved("", keys)
	var read, unread []string
	for _, server := range known {
		if server.Store == "" { // that is the directory's own store, which is read above
			continue
		}
		if found := s.dir.Resolved(server.Store, keys); len(found) > 0 {
			tokens, read = append(tokens, found...), append(read, server.Address)
		}
	}
	if s.req.Server != "" {
		asked, err := s.askServers(keys)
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

// askServers looks up accounts on every running server. It takes the names of the system credentials from the first space's contract.
func (s *Space) askServers(keys []string) (tokens []string, err error) {
	names, err := s.dir.Spaces()
	if err != nil || len(names) == 0 {
		return nil, err
	}
	rec, err := Recorded(s.req.Dir, names[0])
	if err == nil {
		s.contract, err = rec.contract()
	}
	if err != nil {
		return nil, err
	}
	s.attach()
	v := &s.servers
	defer v.close()
	if err := target.InTurn(v.start, v.linkAll, v.missed); err != nil {
		return nil, err
	}
	for _, key := range keys {
		held, err := s.servers.held(key)
		if err != nil {
			return nil, err
		}
		tokens = append(tokens, held...)
	}
	return tokens, nil
}
