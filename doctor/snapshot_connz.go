package doctor

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// maxPages limits the requests for one account, which may have any number of users.
const maxPages = 80

// Connz is a page of the connections of an account to one server.
type Connz struct {
	Unknown     bool         `json:"unknown"`     // neither the server nor its resolver knows the account
	Total       int          `json:"total"`       // connections on all pages
	Connections []Connection `json:"connections"` // sorted by ID
}

// Connection is one connection to an account.
type Connection struct {
	ID        uint64   `json:"cid"`
	Kind      string   `json:"kind"` // Client, or Leafnode for a server
	User      string   `json:"user"` // public key
	Issuer    string   `json:"issuer"`
	IssuedAt  int64    `json:"iat"`   // Unix seconds; 0 if the server hides the JWT, as it does for bearer tokens
	Expires   int64    `json:"exp"`   // 0 means never
	Tags      []string `json:"tags"`  // sorted
	Types     []string `json:"types"` // allowed connection types; empty means any
	Publish   Reach    `json:"publish"`
	Subscribe Reach    `json:"subscribe"`

	Name string `json:"name,omitempty"` // as the client has chosen it
}

// Reach classifies how broad a user's publish or subscribe permissions are.
type Reach string

// Values of Reach.
const (
	ReachUnset   Reach = "unset"   // no allow or deny entry
	ReachLimited Reach = "limited" // only the listed subjects
	ReachWide    Reach = "wide"    // everything, or all $SYS.REQ subjects
)

func reachOf(p jwt.Permission) Reach {
	switch {
	case slices.Contains(p.Deny, ">"):
		return ReachLimited
	case len(p.Allow) == 0 && len(p.Deny) == 0:
		return ReachUnset
	case len(p.Allow) == 0 || slices.ContainsFunc(p.Allow, wide):
		return ReachWide
	}
	return ReachLimited
}

// wide reports whether a permission covers all requests to servers. The queue is ignored, because a queue subscriber receives requests too.
func wide(entry string) bool {
	subject, _, _ := strings.Cut(entry, " ")
	tokens := strings.Split(subject, ".")
	last := len(tokens) - 1
	if tokens[last] != ">" {
		return false
	}
	for i, token := range tokens[:last] {
		requests := []string{"$SYS", "REQ"}
		if token != "*" && (i >= len(requests) || token != requests[i]) {
			return false
		}
	}
	return true
}

// connzRequest returns the request for one page. It asks for the users' JWTs, the only source of their issue times and permissions.
func connzRequest(account string, offset int) string {
	return fmt.Sprintf(`{"acc":%q,"auth":true,"limit":%d,"offset":%d}`, account, census.PageSize, offset)
}

func offsetOf(page *Round[Connz]) int {
	var request struct{ Offset int }
	_ = json.Unmarshal([]byte(page.Request), &request) // a damaged one counts as the first page
	return request.Offset
}

// page adds the request for one more page of connections.
func (a *AccountView) page(offset int) *Round[Connz] {
	r := newRound[Connz]("CONNZ")
	r.Request = connzRequest(a.Key, offset)
	a.Connz = append(a.Connz, &r)
	return &r
}

// cursor goes through a server's pages. waiting is true if one of them has no usable answer.
func (a *AccountView) cursor(id string) (c *census.Cursor, waiting bool) {
	c = &census.Cursor{Size: census.PageSize}
	for _, r := range a.Connz {
		page, _ := r.good(id)
		if page == nil {
			return c, true
		}
		c.Add(offsetOf(r), slice.Map(page.Connections, func(one Connection) uint64 { return one.ID }))
	}
	return c, false
}

// more returns further requests, up to maxPages, after an answer for one of the pages. The first page tells how many follow, so those are
// requested at once. If they leave a gap, because connections have closed meanwhile, the missing pages follow one by one.
func (a *AccountView) more(answered *Round[Connz]) (out []*Round[Connz]) {
	last := answered.Answers[len(answered.Answers)-1]
	if last.Data == nil {
		return nil
	}
	c, waiting := a.cursor(last.Server.ID)
	if answered == a.Connz[0] && len(last.Data.Connections) >= c.Size {
		furthest := slices.Max(slice.Map(a.Connz, offsetOf))
		for ; furthest+c.Size <= last.Data.Total && len(a.Connz) < maxPages; furthest += c.Stride() {
			out = append(out, a.page(furthest+c.Stride()))
		}
	}
	hasGap := !waiting && !c.Done()
	if out == nil && hasGap && len(a.Connz) < maxPages {
		out = append(out, a.page(c.Next()))
	}
	return out
}

// listsAll reports whether a server's pages have all its connections. In a snapshot of 1.1.0 or earlier they do not overlap, and so can
// only be counted.
func (a *AccountView) listsAll(id string, total int) bool {
	if len(a.Connz) < 2 || offsetOf(a.Connz[1]) == census.PageSize {
		return total <= census.PageSize*len(a.Connz)
	}
	c, _ := a.cursor(id)
	return c.Done()
}

func (z *Connz) decode(s Server, data []byte) string {
	var d struct {
		ID          string `json:"server_id"`
		Total       int    `json:"total"`
		Connections []struct {
			ID     uint64   `json:"cid"`
			Kind   string   `json:"kind"`
			Name   string   `json:"name"`
			User   string   `json:"authorized_user"`
			Issuer string   `json:"issuer_key"`
			Tags   []string `json:"tags"`
			JWT    string   `json:"jwt"`
		} `json:"connections"`
	}
	if err := json.Unmarshal(data, &d); err != nil {
		return "CONNZ data is not readable"
	}
	if d.ID == "" && len(d.Connections) == 0 { // this is how a server answers for an unknown account
		*z = Connz{Unknown: true, Connections: []Connection{}}
		return ""
	}
	if why := misattributed("CONNZ", d.ID, s); why != "" {
		return why
	}
	*z = Connz{Total: d.Total, Connections: []Connection{}}
	for _, c := range d.Connections {
		n := Connection{ID: c.ID, Kind: c.Kind, Name: evidence(c.Name), User: c.User, Issuer: c.Issuer, Tags: sortedSet(c.Tags),
			Types: []string{}, Publish: ReachUnset, Subscribe: ReachUnset}
		if u, err := jwt.DecodeUserClaims(c.JWT); err == nil {
			n.User, n.Issuer, n.IssuedAt, n.Expires = u.Subject, u.Issuer, u.IssuedAt, u.Expires
			n.Tags, n.Types = sortedSet(u.Tags), sortedSet(u.AllowedConnectionTypes)
			n.Publish, n.Subscribe = reachOf(u.Pub), reachOf(u.Sub)
		}
		z.Connections = append(z.Connections, n)
	}
	slices.SortStableFunc(z.Connections, func(a, b Connection) int { return cmp.Compare(a.ID, b.ID) })
	return ""
}
