package compile

import "github.com/nats-io/jwt/v2"

// Mode says what one direction of a permission set admits.
type Mode string

// The modes of a direction. No row gives ModeAll; decoded credentials may have it.
const (
	ModeAll      Mode = "all"
	ModeNone     Mode = "none"
	ModePatterns Mode = "patterns"
)

// Entry is one line of a permission list, with the rows that it comes from.
type Entry struct {
	Pattern string   `json:"pattern"`
	Queue   string   `json:"queue,omitempty"`
	Rows    []string `json:"rows"` // sorted row ids
}

// String is the entry as a JWT writes it: the pattern, and the queue after a space.
func (e Entry) String() string {
	if e.Queue == "" {
		return e.Pattern
	}
	return e.Pattern + " " + e.Queue
}

// List is one direction (publish or subscribe) of a permission set, sorted by pattern and queue.
type List struct {
	Mode  Mode    `json:"mode"`
	Allow []Entry `json:"allow"`
	Deny  []Entry `json:"deny"`
}

// PermissionSet is what one credential may do in one account.
type PermissionSet struct {
	Contract string
	Profile  string
	Space    string
	Topology string
	Account  string
	Pub, Sub List

	// Responses is nil, unless the at_most of a policy has allow_responses.
	Responses *jwt.ResponsePermission `json:",omitempty"`
}

// JWT returns the permissions as jwt/v2 writes them. ModeNone becomes deny [">"], because an empty list would allow everything.
func (s *PermissionSet) JWT() jwt.Permissions {
	return jwt.Permissions{Pub: s.Pub.jwt(), Sub: s.Sub.jwt(), Resp: s.Responses}
}

func (l List) jwt() jwt.Permission {
	if l.Mode == ModeNone {
		return jwt.Permission{Deny: jwt.StringList{">"}}
	}
	return jwt.Permission{Allow: texts(l.Allow), Deny: texts(l.Deny)}
}

func texts(entries []Entry) jwt.StringList {
	if len(entries) == 0 {
		return nil
	}
	out := make(jwt.StringList, len(entries))
	for i, e := range entries {
		out[i] = e.String()
	}
	return out
}

// lists returns publish allow, publish deny, subscribe allow and subscribe deny.
func (s *PermissionSet) lists() [4][]Entry {
	return [4][]Entry{s.Pub.Allow, s.Pub.Deny, s.Sub.Allow, s.Sub.Deny}
}

// DocumentSchema names the JSON form of a permission set.
const DocumentSchema = "cotalctl/permissions/v1"

// Document is the JSON form of a permission set that other programs read. Fields are only ever added.
type Document struct {
	Schema       string `json:"schema"`
	Contract     string `json:"contract"`
	Profile      string `json:"profile"`
	Space        string `json:"space"`
	Topology     string `json:"topology"`
	Account      string `json:"account"`
	Pub          List   `json:"pub"`
	Sub          List   `json:"sub"`
	JWTBytes     int    `json:"jwt_bytes"`     // size of the encoded user JWT that this set would be minted as
	ConnectBytes int    `json:"connect_bytes"` // size of the CONNECT line that carries the JWT

	Responses *jwt.ResponsePermission `json:"resp,omitempty"`
}

// Document returns the set's JSON form. The caller fills in the sizes.
func (s *PermissionSet) Document() *Document {
	return &Document{Schema: DocumentSchema, Contract: s.Contract, Profile: s.Profile, Space: s.Space,
		Topology: s.Topology, Account: s.Account, Pub: s.Pub, Sub: s.Sub, Responses: s.Responses}
}
