package access

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/evict"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/brokers"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/sysapi"
)

// The commands count the servers as cotalctl revoke does. A link's Doctor takes the census, and its Pusher lists connections.

// openBrokers links the servers that answer at once.
func (s *Session) openBrokers(ctx context.Context) (err error) {
	config := brokers.Config{Roll: target.Request{}.Roll(s.Remembered)}
	if s.dir != nil {
		if config, err = space.KnownBrokers(s.dir, space.Request{Dir: s.Dir}); err != nil {
			return err
		}
	}
	config.Roll.Lag = "a server that is cut off keeps its clients"
	config.URLs = strings.Split(s.Server, ",")
	config.Timeout = s.Timeout
	config.Now = s.Now
	config.Dial = func(url string) (*accounts.Link, error) { return s.link(ctx, url) }
	if len(config.URLs) > 1 {
		greeting, cancel := context.WithTimeout(ctx, s.Timeout/2)
		defer cancel()
		s.Server = strings.Join(connect.FirstToGreet(greeting, config.URLs, s.Options), ",")
	}
	home, err := s.link(ctx, s.Server)
	if err != nil {
		return err
	}
	if s.brokers, err = brokers.Open(ctx, config, home); err != nil {
		return err
	}
	return s.brokers.Complete(ctx, brokers.Search{Until: time.Now()})
}

func (s *Session) link(ctx context.Context, url string) (l *accounts.Link, err error) {
	list := duty{"list connections", "--creds", s.Observer, contract.SystemAccount, []string{sysapi.Ping + "STATSZ"}}
	for _, account := range sorted.Keys(s.accounts) {
		list.subjects = append(list.subjects, "$SYS.REQ.ACCOUNT."+account+".CONNZ")
	}
	l = &accounts.Link{URL: url}
	if l.Pusher, err = s.connectTo(ctx, url, list); err != nil {
		return nil, err
	}
	l.Doctor = l.Pusher
	if s.dir == nil || s.Observer != "" {
		return l, nil
	}
	list.file, _ = space.SystemCredsFor(s.dir, []string{sysapi.Ping + "VARZ", sysapi.Ping + "LEAFZ"}) // STATSZ will do without it
	if list.file != "" {
		if nc, err := s.connectTo(ctx, l.Pusher.ConnectedUrl(), list); err == nil {
			l.Doctor = nc
		}
	}
	return l, nil
}

// complete waits for servers that may still answer, and records those that are missing. It reports whether the servers have changed.
func (s *Session) complete(ctx context.Context, coverage *Coverage) bool {
	before := s.brokers.Names()
	s.brokers.Recount(ctx)
	coverage.missServers(s.brokers.Complete(ctx, brokers.Search{Until: s.began.Add(s.Timeout)}))
	s.findLeaves(ctx)
	for _, gap := range s.brokers.Roll().Call().Gaps {
		if gap.Kind == census.Silent {
			gap.Hint = "run it again when every server answers, or add those that are cut off to --server"
		}
		coverage.miss(Problem{Reason: "servers", Detail: gap.What, Hint: gap.Hint})
	}
	return !maps.Equal(before, s.brokers.Names())
}

// findLeaves adds the leaf node connections of the logins' accounts to a census whose login may not ask for LEAFZ.
func (s *Session) findLeaves(ctx context.Context) {
	var unlisted []*census.Server
	for _, l := range s.brokers.Links() {
		unlisted = append(unlisted, slice.Filter(l.Census.Servers, func(server *census.Server) bool { return server.Leaves == nil })...)
	}
	if len(unlisted) == 0 {
		return
	}
	conns, _ := s.sweep(ctx, sorted.Keys(s.accounts)...) // the command's own scan reports it
	for _, c := range slice.Filter(conns, func(c evict.Conn) bool { return c.Leaf }) {
		server := slice.Find(unlisted, func(server *census.Server) bool { return server.ID == c.ServerID })
		isHubsEnd := func(other evict.Conn) bool { return other.Leaf && other.Name == c.ServerName }
		if server != nil && (c.Name != "" || !slices.ContainsFunc(conns, isHubsEnd)) { // only that end has a name
			server.Leaves = append(server.Leaves, census.Leaf{Name: cmp.Or(c.Name, census.Hub), Account: c.Account})
		}
	}
}

// connectKicker makes sure that each link has a connection that may drop clients.
func (s *Session) connectKicker(ctx context.Context) (err error) {
	kick := duty{"drop connections", "--kicker-creds", cmp.Or(s.Kicker, s.Observer), contract.SystemAccount, []string{"$SYS.REQ.SERVER.ANY.KICK"}}
	for _, l := range s.brokers.Links() {
		if s.kickers[l] == nil && err == nil {
			s.kickers[l], err = s.connectTo(ctx, cmp.Or(l.Pusher.ConnectedUrl(), l.URL), kick)
		}
	}
	return err
}

// eachLink calls do for all links at once, with an evictor for some accounts and the servers that it has. No server is in two of them.
func (s *Session) eachLink(accounts []string, do func(e *evict.Evictor, servers map[string]string) error) error {
	var group errgroup.Group
	taken := map[string]string{}
	for _, l := range s.brokers.Links() {
		servers := maps.Clone(l.Servers)
		maps.DeleteFunc(servers, func(id, _ string) bool { return taken[id] != "" })
		maps.Copy(taken, servers)
		config := evict.Config{Observer: l.Pusher, Kicker: s.kickers[l], Accounts: accounts, Servers: servers, Timeout: s.Timeout, Wait: evict.DefaultWait}
		if s.AuthTimeout != 0 {
			config.Wait = s.AuthTimeout + time.Second
		} else if l.Pusher.TLSRequired() {
			config.Wait += time.Second
		}
		group.Go(func() error {
			e, err := evict.New(config)
			if err != nil || len(servers) == 0 {
				return err
			}
			return do(e, servers)
		})
	}
	return group.Wait()
}

// sweep lists some accounts on the servers that have answered. With an error, it returns the connections that it has seen.
func (s *Session) sweep(ctx context.Context, accounts ...string) (all []evict.Conn, err error) {
	var adding sync.Mutex
	err = s.eachLink(accounts, func(e *evict.Evictor, _ map[string]string) error {
		conns, err := e.Sweep(ctx, nil)
		adding.Lock()
		defer adding.Unlock()
		all = append(all, conns...)
		return err
	})
	return all, err
}

// evict is [evict.Evictor.EvictFunc] on the servers that have answered. It calls match concurrently.
func (s *Session) evict(ctx context.Context, match func(evict.Conn) bool) (int, error) {
	unconnected := s.connectKicker(ctx)
	var dropped atomic.Int64
	err := s.eachLink(sorted.Keys(s.accounts), func(e *evict.Evictor, _ map[string]string) error {
		n, err := e.EvictFunc(ctx, match)
		dropped.Add(int64(n))
		return err
	})
	return int(dropped.Load()), cmp.Or(unconnected, err)
}

// dropSeen closes connections ahead of the eviction, which verifies that they are gone.
func (s *Session) dropSeen(ctx context.Context, seen []Identity) int {
	var dropped atomic.Int64
	_ = s.eachLink(sorted.Keys(s.accounts), func(e *evict.Evictor, servers map[string]string) error {
		here := slice.Filter(seen, func(h Identity) bool { return servers[h.ServerID] != "" })
		n, err := e.Drop(ctx, slice.Map(here, func(h Identity) evict.Conn { return evict.Conn{ServerID: h.ServerID, CID: h.CID} }))
		dropped.Add(int64(n))
		return err
	})
	return int(dropped.Load())
}
