package evict

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// Conn is a client connection. ServerID and CID identify it; a server has a new ID after each start.
type Conn struct {
	ServerID   string
	ServerName string
	CID        uint64
	Account    string
	IP         string
	Start      time.Time

	Name    string   // chosen by the client
	User    string   // the name that a callout gave; a client with a static credential can choose it
	UserKey string   // public key of a static user JWT; empty for a login through a callout and for a bearer JWT
	Tags    []string // the tags of the user JWT

	Subscriptions []string // set only by [Evictor.Listeners]

	// TagsUnknown is set if this may be a login through a callout, and the server's release does not report the tags of such logins.
	TagsUnknown bool
	Leaf        bool // it is a leaf node connection; see [Config.Servers]
}

// Tag returns the value of the first tag "name:value", or "".
func (c Conn) Tag(name string) string { return slice.After(c.Tags, name+":") }

func (c Conn) id() connID { return connID{c.ServerID, c.CID} }

// query is a request for CONNZ.
type query struct {
	User   string `json:"user"`
	Auth   bool   `json:"auth"` // include users and tags; costly, because the server verifies each JWT again
	Subs   bool   `json:"subscriptions"`
	Limit  int    `json:"limit"`
	Offset int    `json:"offset"`
}

// scan is a complete listing of all users' connections.
type scan struct {
	began    uint64
	servers  []server
	accounts []string
	ask      query
	conns    []Conn
}

// answers reports whether s can stand for a scan that was asked for before s began. So many evictions at once cost few scans.
func (s *scan) answers(wanted scan) bool {
	if s == nil || s.began < wanted.began || s.ask != wanted.ask || len(s.servers) != len(wanted.servers) {
		return false
	}
	unasked := func(one server) bool { return !slices.Contains(s.servers, one) }
	return slices.Equal(s.accounts, wanted.accounts) && !slices.ContainsFunc(wanted.servers, unasked)
}

// connections lists the connections of some accounts on the given servers, for one user name or for all.
func (e *Evictor) connections(ctx context.Context, servers []server, accounts []string, ask query) (conns []Conn, failure error) {
	if len(servers) == 0 {
		return nil, fmt.Errorf("%w: no server answered", ErrIncomplete)
	}
	if ask.User == "" {
		own := scan{began: e.clock.Add(1), servers: servers, accounts: accounts, ask: ask}
		select {
		case e.scans <- struct{}{}:
			defer func() { <-e.scans }()
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ErrIncomplete, ctx.Err())
		}
		if latest := e.latest.Load(); latest.answers(own) {
			return slices.Clone(latest.conns), nil
		}
		own.began = e.clock.Add(1)
		defer func() {
			if failure == nil {
				own.conns = slices.Clone(conns)
				e.latest.Store(&own)
			}
		}()
	}
	for _, account := range accounts {
		listed, err := e.list(ctx, servers, account, ask)
		conns = append(conns, listed...)
		failure = cmp.Or(failure, err)
	}
	return conns, failure
}

// pageSize fits all connections on one page. A server verifies every JWT again for each page, which would delay an eviction.
const pageSize = math.MaxInt32

// list returns the connections of one account.
func (e *Evictor) list(ctx context.Context, servers []server, account string, ask query) (conns []Conn, err error) {
	ask.Limit = pageSize
	listed, err := census.ReadPages(pageSize, func(offset int, _ []string) (map[string][]census.Connection, error) {
		ask.Offset = offset
		body, _ := json.Marshal(ask) // it has only texts, numbers and booleans
		got, failure := e.gather(ctx, "$SYS.REQ.ACCOUNT."+account+".CONNZ", body, allOf(servers))
		pages := map[string][]census.Connection{}
		for _, s := range servers {
			if r := got[s.ID]; r != nil && !e.lacksAccount(r, got) {
				page, err := r.page(account, ask.User != "", e.config.Servers != nil)
				pages[s.ID] = page
				failure = cmp.Or(failure, err)
			}
		}
		return pages, failure
	})
	byServer := slice.Group(listed, func(c census.Connection) string { return c.Server })
	for _, s := range servers {
		for _, c := range byServer[s.ID] {
			conns = append(conns, s.conn(account, c))
		}
	}
	return conns, err
}

// page parses a CONNZ reply. The total of a filtered page is not checked, because older servers count connections before filtering.
func (r *reply) page(account string, filtered, withLeaves bool) (conns []census.Connection, err error) {
	s, data := r.Server, r.Data
	switch {
	case data.ServerID == "":
		return nil, fmt.Errorf("%w: server %s does not know account %s", ErrIncomplete, s.Name, account)
	case data.ServerID != s.ID:
		return nil, fmt.Errorf("%w: CONNZ of server %s has another server's ID", ErrIncomplete, s.Name)
	case data.Total == nil || data.Connections == nil || !filtered && *data.Total != len(data.Connections):
		err = fmt.Errorf("%w: server %s did not list all its connections", ErrIncomplete, s.Name)
	}
	for _, c := range data.Connections {
		switch {
		case c.Kind == census.LeafNode && !withLeaves:
			err = fmt.Errorf("%w: server %s has a leaf node in account %s", ErrTopology, s.Name, account)
		case c.CID == 0:
			err = fmt.Errorf("%w: server %s listed a connection without an ID", ErrIncomplete, s.Name)
		default:
			c.Server = s.ID
			c.Release = s.Version
			conns = append(conns, c)
		}
	}
	return conns, err
}

func (s server) conn(account string, info census.Connection) Conn {
	c := Conn{ServerID: s.ID, ServerName: s.Name, CID: info.CID, Account: account, IP: info.IP, Start: info.Start,
		Name: info.Client, User: info.User, UserKey: userKey(info.JWT), Tags: info.Tags, Subscriptions: info.Subjects}
	c.Leaf = info.Kind == census.LeafNode
	c.TagsUnknown = !serverfacts.ShowsCalloutTags.HoldsOn(info.Release) && c.UserKey == ""
	return c
}

// userKey reads the subject of a JWT that the server has verified.
func userKey(token string) string {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return ""
	}
	var claims struct{ Sub string }
	if data, err := base64.RawURLEncoding.DecodeString(parts[1]); err != nil || json.Unmarshal(data, &claims) != nil {
		return ""
	}
	return claims.Sub
}

// lacksAccount reports whether one of [Config.Servers] does not have an account that another has, as a leaf node may.
func (e *Evictor) lacksAccount(r *reply, all replies) bool {
	knows := func(r *reply) bool { return r.Data.ServerID != "" }
	return e.config.Servers != nil && !knows(r) && slices.ContainsFunc(slices.Collect(maps.Values(all)), knows)
}
