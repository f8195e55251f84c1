package evict

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

// target selects connections by their tags.
type target struct {
	principal string
	only      []string
	match     func(Conn) bool // if set, it replaces the match by tags, and principal only appears in messages
}

func newTarget(principal string, only []string) (target, error) {
	if principal == "" {
		return target{}, errors.New("evict: no principal")
	}
	for _, tag := range only {
		if name, value, _ := strings.Cut(tag, ":"); name == "" || value == "" {
			return target{}, fmt.Errorf("evict: a tag must be name:value, not %q", tag)
		}
	}
	return target{principal: principal, only: only}, nil
}

func (t target) matches(c Conn) bool {
	if t.match != nil {
		return t.match(c)
	}
	if !slices.Contains(c.Tags, "principal:"+t.principal) {
		return false
	}
	for _, tag := range t.only {
		name, _, _ := strings.Cut(tag, ":")
		listed := func(held string) bool { return strings.HasPrefix(held, name+":") && slices.Contains(t.only, held) }
		if c.Tag(name) != "" && !slices.ContainsFunc(c.Tags, listed) {
			return false
		}
	}
	return true
}

// filter keeps the target's connections from a scan. A connection with unknown tags might be the target's, so it causes an error.
func (t target) filter(conns []Conn, err error) ([]Conn, error) {
	var found []Conn
	for _, c := range conns {
		switch {
		case t.matches(c):
			found = append(found, c)
		case c.TagsUnknown && err == nil:
			err = fmt.Errorf("%w: server %s does not show the tags of logins such as connection %d; upgrade it to %s",
				ErrUntagged, c.ServerName, c.CID, serverfacts.ShowsCalloutTags.Since())
		}
	}
	return found, err
}
