package rows

import (
	"cmp"
	"slices"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Root is the source of a credential that derives from no handle or session.
const Root = "root"

// Cred is the credential entry, at cred.<lifecycleUid>.<credentialId> or epcred.<endpoint>.<instanceId>.<credentialId>.
type Cred struct {
	ID       string   `json:"credentialId"`
	Holder   string   `json:"holderPrincipal"`
	UID      string   `json:"lifecycleUid"`       // an epcred entry stores the instance id here
	Endpoint string   `json:"endpoint,omitempty"` // set only in an epcred entry
	Sources  []string `json:"sourceChain"`        // root, or session.<id>, or handle.<issuerKeyId>.<id> for each link
	State    string   `json:"state"`
	Expires  int64    `json:"exp"`
	Static   Static   `json:"static,omitzero"` // set for a user JWT; ID is then the user's public key
}

// Static holds the data needed to revoke a user JWT in its account.
type Static struct {
	Account  string `json:"account"`
	IssuedAt int64  `json:"iat"`
}

// Family returns the family of the credential's lifecycle or instance.
func (c Cred) Family() Family {
	if c.Endpoint != "" {
		return OfInstance(c.Endpoint, c.UID)
	}
	return OfLifecycle(c.UID)
}

// Key is the key of the entry.
func (c Cred) Key() string { return c.Family().Cred(c.ID) }

// BearerRoot reports whether this is the entry that all root login tokens of one incarnation share. It is renewed and has no TTL.
func (c Cred) BearerRoot() bool {
	return slices.Equal(c.Sources, []string{Root}) && c.Static == Static{} && c.Endpoint == ""
}

// Handles returns <issuerKeyId>.<id> of each handle that the credential derives from.
func (c Cred) Handles() []string { return c.sources("handle.") }

// Sessions returns the id of the session that the credential derives from, if there is one.
func (c Cred) Sessions() []string { return c.sources("session.") }

func (c Cred) sources(prefix string) (names []string) {
	for _, s := range c.Sources {
		if name, ok := strings.CutPrefix(s, prefix); ok {
			names = append(names, name)
		}
	}
	return names
}

// Validate checks the fields of an entry that is to be written.
func (c Cred) Validate() error {
	return cmp.Or(need(ep.ValidID(c.ID) && ep.ValidUID(c.UID), "credentialId or lifecycleUid is malformed"),
		need(c.Endpoint == "" || wire.ValidEndpoint(c.Endpoint), "endpoint is malformed"),
		need(ValidPrincipal(c.Holder), "holderPrincipal must be <owner>.<actor>"),
		need(c.validSources(), "sourceChain must be root, one session, or handles"),
		need(c.Expires > 0, "exp must be positive"),
		need(c.Static == Static{} || nkeys.IsValidPublicUserKey(c.ID) && nkeys.IsValidPublicAccountKey(c.Static.Account),
			"a static credential needs the public keys of its user and its account"))
}

func (c Cred) validSources() bool {
	for _, source := range c.Sources {
		switch t := strings.Split(source, "."); {
		case len(c.Sources) == 1 && (source == Root || len(t) == 2 && t[0] == "session" && ep.ValidID(t[1])):
		case len(t) == 3 && t[0] == "handle" && ep.ValidID(t[1]) && ep.ValidID(t[2]) && c.Endpoint == "":
		default:
			return false
		}
	}
	return len(c.Sources) > 0
}

func (c Cred) valid(key string) error { return cmp.Or(at(key, c.Key()), c.Validate()) }

func (c Cred) follows(old Cred) error {
	old.State = c.State
	if c.State == Active && old.BearerRoot() {
		old.Expires = max(old.Expires, c.Expires)
	}
	if c.State == Active && old.Static != (Static{}) { // a host credential that is renewed with the same key
		old.Expires, old.Static.IssuedAt = max(old.Expires, c.Expires), max(old.Static.IssuedAt, c.Static.IssuedAt)
	}
	return unchanged(old, c)
}

// BySource is the entry bysrc.<issuerKeyId>.<id>.<lifecycleUid>.<credentialId>. It lists a credential under a handle that it derives from.
type BySource struct {
	Cred string `json:"cred"` // the key of the credential's entry
}

func (b BySource) valid(key string) error {
	t := strings.SplitN(key, ".", 4)
	return at(b.Cred, "cred."+t[len(t)-1])
}
