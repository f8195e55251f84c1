// Package brokers connects to all servers that have the accounts of one operator: the broker that a command names, and those that only an
// address leads to, such as a leaf node. It serves a space directory and an nsc store alike. Package census says who is missing.
package brokers

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// Config says where to look for servers.
type Config struct {
	Roll     census.Roll // without what a run finds out
	URLs     []string    // named by the command
	EveryURL bool        // one of URLs that does not answer is a gap, even if no server is known to be missing
	Recorded []string    // further addresses

	Dial    func(url string) (*accounts.Link, error)
	Cached  func(address string, greet func() (greeting.Info, error)) (greeting.Info, error) // may be nil
	Timeout time.Duration
	Now     func() time.Time
}

// Set is the brokers that have been reached. A nil Set has none. It is not safe for concurrent use.
type Set struct {
	config  Config
	links   []*accounts.Link
	greeted map[string]greeting.Info // by URL or address, as far as a server is there
	failed  map[string]error
}

const (
	firstWait = 400 * time.Millisecond // for a silent server, before a run acts on those that have answered
	greetTime = time.Second
	grace     = 1500 * time.Millisecond // servers dial a lost connection again every second
)

// Open counts the servers of the named broker that answer at once.
func Open(ctx context.Context, c Config, home *accounts.Link) (*Set, error) {
	if err := home.Count(ctx, min(firstWait, c.Timeout), c.Now); err != nil {
		return nil, connect.Explained("server "+connect.Redacted(home.URL), err)
	}
	return &Set{config: c, links: []*accounts.Link{home}, greeted: map[string]greeting.Info{}, failed: map[string]error{}}, nil
}

// Links returns the named broker, and then the others.
func (s *Set) Links() []*accounts.Link {
	if s == nil {
		return nil
	}
	return s.links
}

// Names returns the names of the members of all brokers, by id.
func (s *Set) Names() map[string]string {
	names := map[string]string{}
	for _, l := range s.Links() {
		maps.Copy(names, l.Servers)
	}
	return names
}

// Close closes all connections.
func (s *Set) Close() {
	for _, l := range s.Links() {
		l.Close()
	}
}

// Search says how long [Set.Complete] waits, and whom it tells.
type Search struct {
	Until   time.Time       // for a server that is connected to the others, and silent
	Forming time.Time       // for the servers of a cluster that has just started
	Found   func() error    // is called whenever there are more servers; may be nil
	Waiting func(why error) // is called before a long wait; may be nil
}

// Complete links the other brokers, and asks again while a missing server may still answer.
func (s *Set) Complete(ctx context.Context, o Search) error {
	defer retry.Mention(ctx, "the servers to answer")()
	began := time.Now()
	had := s.Names()
	forming := false // it stays true, because the others know a joining server before it answers
	for wait := firstWait; ; {
		if err := s.widen(ctx); err != nil {
			return err
		}
		if s.endsDisagree() {
			s.count(ctx, wait)
		}
		if now := s.Names(); !maps.Equal(now, had) && o.Found != nil {
			had = now
			if err := o.Found(); err != nil {
				return err
			}
		}
		coverage := s.Roll().Call()
		forming = forming || census.Forming(s.links[0].Census.Servers, s.config.Roll.Stated.Servers)
		end, long := s.deadline(began, o, forming)
		left := time.Until(end) - firstWait
		if left <= 0 || !slices.ContainsFunc(coverage.Gaps, func(g census.Gap) bool { return g.Kind != census.Unasked }) {
			return ctx.Err()
		}
		if long && o.Waiting != nil {
			o.Waiting(coverage.Err())
			o.Waiting = nil
		}
		if err := retry.Sleep(ctx, firstWait/2); err != nil {
			return err
		}
		if !s.timedOut() { // a joining server can miss a question, and a long wait for its answer would leave no time to ask again
			wait = firstWait
		}
		wait = min(4*wait, max(left, firstWait)) // each count replaces the last, so a hurried one would lose servers that do answer
		s.count(ctx, wait)
	}
}

// Recount asks again, for a run that must notice servers which have joined since it began.
func (s *Set) Recount(ctx context.Context) { s.count(ctx, firstWait) }

func (s *Set) count(ctx context.Context, wait time.Duration) {
	for _, l := range s.links {
		_ = l.Count(ctx, wait, s.config.Now) // after an error the last count stands
	}
}

// endsDisagree reports whether a server lists a leaf node connection that the server of that name does not. The two were counted at
// different times, so the connection may have ended or begun in between.
func (s *Set) endsDisagree() bool {
	answered := sorted.Values(s.Names())
	return slices.ContainsFunc(s.Roll().Unasked(), func(l census.Leaf) bool { return slices.Contains(answered, l.Name) })
}

// timedOut reports whether the last count has waited in vain for a server that is connected to the others.
func (s *Set) timedOut() bool {
	return slices.ContainsFunc(s.links, func(l *accounts.Link) bool { return l.Census.TimedOut })
}

// deadline returns until when waiting can help.
func (s *Set) deadline(began time.Time, o Search, forming bool) (end time.Time, long bool) {
	switch {
	case forming && o.Forming.After(began):
		return o.Forming, true
	case s.timedOut():
		return o.Until.Add(-greetTime), true
	}
	return began.Add(min(grace, o.Until.Sub(began))), false
}

// addresses returns the named URLs and the recorded addresses, each server's once.
func (s *Set) addresses() []string {
	all := map[string]string{}
	for _, url := range slices.Concat(s.config.Roll.Addresses, s.config.Recorded, s.config.URLs) {
		host, _, err := net.SplitHostPort(greeting.Address(url))
		if err == nil && !net.ParseIP(host).IsUnspecified() { // a wildcard address names no machine
			all[servermemory.Address(url)] = url
		}
	}
	return sorted.Values(all)
}

// widen links the broker at each address whose server has not answered.
func (s *Set) widen(ctx context.Context) error {
	if err := s.greet(ctx); err != nil {
		return err
	}
	for _, url := range s.addresses() {
		info, runs := s.greeted[url]
		wanted := runs && !s.has(info.ID) && !s.IsStranger(url) || !runs && s.config.EveryURL && slices.Contains(s.config.URLs, url)
		if wanted && s.failed[url] == nil {
			s.failed[url] = s.link(ctx, url)
		}
	}
	return nil
}

func (s *Set) has(id string) bool {
	return slices.ContainsFunc(s.links, func(l *accounts.Link) bool { return l.Census.Has(id) })
}

// IsStranger reports whether the server at a URL admits no user of the operator. Without a nonce it takes no JWT at all.
func (s *Set) IsStranger(url string) bool {
	info, runs := s.greeted[url]
	declared := s.failed[url] != nil && s.config.Roll.Declares(info.Name)
	return runs && info.Name != "" && !s.has(info.ID) && (info.Nonce == "" || declared)
}

// greet finds out which server is at each address.
func (s *Set) greet(ctx context.Context) error {
	way, err := connect.Way(s.links[0].Pusher)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, greetTime)
	defer cancel()
	urls := slice.Filter(s.addresses(), func(url string) bool { return s.greeted[url].ID == "" })
	found := make([]greeting.Info, len(urls))
	var group sync.WaitGroup
	for i, url := range urls {
		read := func() (greeting.Info, error) { return way.Read(ctx, url) }
		group.Go(func() { // an error means that no server is there
			if s.config.Cached != nil {
				found[i], _ = s.config.Cached(url, read)
			} else {
				found[i], _ = read()
			}
		})
	}
	group.Wait()
	for i, url := range urls {
		if found[i].ID != "" {
			s.greeted[url] = found[i]
			delete(s.failed, url)
		}
	}
	return nil
}

func (s *Set) link(ctx context.Context, url string) error {
	l, err := s.config.Dial(url)
	if err != nil {
		return err
	}
	id := l.Pusher.ConnectedServerId()
	if !s.has(id) {
		err = l.Count(ctx, min(firstWait, s.config.Timeout), s.config.Now)
	}
	if info := s.greeted[url]; err == nil && info.ID == "" { // it was too slow to greet
		s.greeted[url] = greeting.Info{ID: id}
	}
	if l.Census == nil {
		l.Close()
	} else {
		s.links = append(s.links, l)
	}
	return err
}

// Roll returns all that is known of the servers by now.
func (s *Set) Roll() census.Roll {
	if s == nil {
		return census.Roll{}
	}
	r := s.config.Roll
	r.Running = map[string]bool{}
	r.Failed = map[string]error{}
	for _, l := range s.links {
		for _, server := range l.Census.Servers {
			server.Resolver = l.ResolverOf(server.ID)
		}
		r.Brokers = append(r.Brokers, l.Census)
	}
	strangers := map[string]string{}
	for _, url := range s.addresses() {
		switch info := s.greeted[url]; {
		case s.has(info.ID):
			r.Running[servermemory.Address(url)] = true
		case s.IsStranger(url):
			strangers[info.ID] = info.Name
		case s.failed[url] != nil:
			r.Failed[servermemory.Address(url)] = s.failed[url]
		}
	}
	r.Strangers = sorted.Values(strangers)
	return r
}

// Greets reports whether a server runs at an address.
func (s *Set) Greets(address string) bool {
	return slices.ContainsFunc(sorted.Keys(s.greeted), func(url string) bool { return servermemory.Address(url) == address })
}

// LiveUsers returns the users that are connected to an account on any broker.
func (s *Set) LiveUsers(ctx context.Context, account string) (all []accounts.LiveUser, err error) {
	for _, l := range s.Links() {
		users, err := l.LiveUsers(ctx, account)
		if err != nil {
			return nil, err
		}
		all = append(all, users...)
	}
	return all, nil
}

// Remembered is [census.Roll.Remembered] for a target that records no addresses of its own.
func (s *Set) Remembered() census.Memory {
	roll := s.Roll()
	m := roll.Remembered()
	for _, url := range s.addresses() {
		if at := servermemory.Address(url); s.IsStranger(url) || len(m.Seen) > 0 && roll.Running[at] {
			m.Addresses = sorted.Set(m.Addresses, []string{at})
		}
	}
	return m
}
