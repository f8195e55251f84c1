//go:build integration

package traffic_test

import (
	"encoding/json"
	"slices"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// The forms in which an estate is written.
const (
	asConf   = "configuration"
	asJWT    = "jwt"
	asPolicy = "policy"
)

// estate is plain data. Every list item, pointer and flag in it is optional, so [removals] can edit it without knowing its fields.
type estate struct {
	Form       string
	Template   bool // the configuration is a template, which the product cannot read
	Accounts   []account
	Leaf       *leaf
	Callout    *callout
	NoAuthUser *string
}

type account struct {
	ID        string
	Renamed   bool // the account has another name, and the same key
	JetStream bool
	Closed    bool // its connection limit is 0
	Tags      []string
	Defaults  *rights
	Scope     *rights // the template of its scoped signing key
	Users     []user
	Profiles  []profile
	Exports   []export
	Imports   []imported
	Mappings  []mapping
	Streams   []stream
}

type user struct {
	ID      string
	Renamed bool
	Scoped  bool
	Tags    []string
	Rights  *rights // nil for the account's defaults, or else no restriction
}

type rights struct {
	Pub, PubDeny, Sub, SubDeny []string
	Responses                  bool
	NoSubscriptions            bool
	TinyPayload                bool
}

const (
	// tinyPayload has room for a marker, but not for headers or JSON.
	tinyPayload = 8
	// mostResponses is more than 1, because the server counts it as a response when a request matches a further subscription of the user.
	mostResponses = 1000
)

type export struct {
	Service bool
	Subject string
	Private bool
	To      []string // the accounts that may import a private export
}

type imported struct {
	Service       bool
	From, Subject string
	Prefix, Local *string
}

type mapping struct {
	From string
	To   []string
	Half bool // each destination has the weight 50 %
}

type transform struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
}

type stream struct {
	Name     string
	Subjects []string
	Sources  []string
	Mirror   *string
	Settings []string // keys of [streamSettings]

	// A policy cannot declare these.
	Republish, Transform, SourceTransform *transform
}

type profile struct {
	Name        string
	Kind        string // of the parameter v
	Admin       bool
	SharedInbox bool
	Lines       []line
	Users       []listedUser
}

// line is an operation of a profile. Subject is the filter if the line has a stream.
type line struct{ Op, Stream, Subject string }

type listedUser struct{ Name, Value string }

// leaf is a second server with the one account leafAccount. It logs in to the account Hub as linkUser.
type leaf struct {
	Hub                      string
	Link                     rights
	DenyImports, DenyExports []string
	Users                    []user
}

// callout admits guestUser and the delegated users to the first account.
type callout struct {
	Delegated []string // the listed users that are not among its auth_users
}

const (
	leafAccount = "edge"
	linkUser    = "link"
	guestUser   = "guest"
	calloutUser = "auth"
	anonymous   = "anonymous"
	observer    = "observer"
)

func nameOf(id string, renamed bool) string {
	if renamed {
		return id + "-new"
	}
	return id
}

func (a *account) name() string { return nameOf(a.ID, a.Renamed) }
func (u *user) name() string    { return nameOf(u.ID, u.Renamed) }

func (e *estate) account(id string) *account {
	for i := range e.Accounts {
		if e.Accounts[i].ID == id {
			return &e.Accounts[i]
		}
	}
	return nil
}

// rightsOf returns the rights that apply to a user, or nil if it is unrestricted.
func (a *account) rightsOf(u user) *rights {
	switch {
	case u.Scoped:
		return a.Scope
	case u.Rights != nil:
		return u.Rights
	}
	return a.Defaults
}

// permits reports whether an export lets the importer use an import.
func (e *estate) permits(importer string, im imported) bool {
	return slices.ContainsFunc(e.account(im.From).Exports, func(x export) bool {
		return x.Service == im.Service && covers(x.Subject, im.Subject) && (!x.Private || slices.Contains(x.To, importer))
	})
}

func (s stream) origins() []string {
	if s.Mirror != nil {
		return []string{*s.Mirror}
	}
	return s.Sources
}

func (e *estate) clone() *estate {
	var c estate
	must.OK(json.Unmarshal([]byte(e.String()), &c))
	return &c
}

func (e *estate) String() string { return string(must.Get(json.Marshal(e))) }

// fitsPolicy reports whether a policy can declare all streams. If not, the product gets the JSON of each stream.
func (e *estate) fitsPolicy() bool {
	return !slices.ContainsFunc(e.Accounts, func(a account) bool {
		return slices.ContainsFunc(a.Streams, func(s stream) bool { return s.Republish != nil || s.Transform != nil || s.SourceTransform != nil })
	})
}

// unique returns the sorted list without duplicates.
func unique(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }
