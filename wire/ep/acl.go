package ep

import (
	"encoding/json"
	"slices"
	"strings"
)

// ACL lists what a lifecycle may do. Provisioning stores it under the key [Caller.Dash].
type ACL struct {
	AllowSubscribe []string          `json:"allowSubscribe"`
	AllowPublish   []string          `json:"allowPublish"`
	Role           string            `json:"role,omitzero"`
	Capabilities   []Capability      `json:"capabilities,omitzero"` // nil in an old entry without this list
	Readers        []json.RawMessage `json:"readers,omitzero"`      // each a map from its kind to a [Reader]
	Joined         *Joined           `json:"joined,omitzero"`       // nil in an old entry
}

// Joined is the membership that a lifecycle has from its activation on.
type Joined struct {
	After    uint64   `json:"after"`             // the last sequence of CHAT at the activation
	Channels []string `json:"channels,omitzero"` // none stands for all that it may read
}

// FirstMemberships returns the memberships of a lifecycle that has neither joined nor left a channel.
func (a *ACL) FirstMemberships() (first Memberships) {
	if a.Joined == nil {
		return first
	}
	channels := a.Joined.Channels
	if len(channels) == 0 {
		channels = a.AllowSubscribe
	}
	for _, channel := range channels {
		first.Memberships = append(first.Memberships, Membership{Channel: channel, JoinCursor: a.Joined.After})
	}
	return first
}

// Capability is what an [ACL] grants on one endpoint.
type Capability struct {
	Endpoint string `json:"endpoint"`
	Whole    bool   `json:"whole,omitzero"`
	Commands []struct {
		Name string `json:"name"`
	} `json:"commands"`
	Events []string `json:"events,omitzero"`
	Reads  []string `json:"reads,omitzero"` // subtrees of records
}

// Reader is a durable that the read service binds for a lifecycle (§13.9).
type Reader struct {
	Endpoint string          `json:"endpoint"`
	Grant    string          `json:"gid"`
	N        json.RawMessage `json:"n"` // a number, with or without quotes
	Topic    string          `json:"topic"`
	Subtree  string          `json:"subtree"`
}

// MayRead reports whether the read ACL covers a channel, or a pattern of channels.
func (a *ACL) MayRead(channel string) bool {
	return slices.ContainsFunc(a.AllowSubscribe, func(pattern string) bool { return Covers(pattern, channel) })
}

// ReadersOf returns the readers of one kind: dec, goal, events, progress or record.
func (a *ACL) ReadersOf(kind string) (readers []Reader) {
	for _, data := range a.Readers {
		var one map[string]*Reader
		if Unmarshal(data, &one) == nil && one[kind] != nil {
			readers = append(readers, *one[kind])
		}
	}
	return readers
}

// ParseDash is the inverse of [Caller.Dash].
func ParseDash(key string) (Caller, bool) {
	parts := strings.Split(key, "-")
	if len(parts) != 3 {
		return Caller{}, false
	}
	c := Caller{parts[0] + "." + parts[1], parts[2]}
	return c, c.Valid()
}
