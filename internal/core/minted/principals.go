package minted

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
)

// Principal is a principal with a valid credential, and the durables that the newest one relies on.
type Principal struct {
	Name        string   // as cotalctl users prints it
	Flags       string   // give a command its parameters, each after a space
	Own, Shared []string // names of durables; the shared ones outlive it
}

// Principals returns the principals whose credentials are recorded with their parameters.
func Principals(d *keydir.Dir, c *contract.Contract, t *contract.Topology, space string, now time.Time) ([]Principal, error) {
	lifecycle := c.Lifecycles[record.Principal]
	if lifecycle == nil {
		return nil, nil
	}
	issued, err := d.Issued(space, now)
	if err != nil {
		return nil, err
	}
	issued, err = StillValid(d, space, slice.Filter(issued, func(i keydir.Issued) bool { return i.Profile == lifecycle.Profile && i.Values != nil }))
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(issued, func(a, b keydir.Issued) int { return cmp.Compare(a.IssuedAt, b.IssuedAt) })
	byDurable := map[string]Principal{}
	for _, i := range issued {
		in := jwtplan.Fixed(keydir.ScopedKey{Params: i.Values}, space, nil)
		in.UserKey = compile.PlaceholderKey
		own, shared, err := provision.DurableNames(&provision.Space{Contract: c, Topology: t, Name: space}, record.Principal, in)
		if err == nil && len(own) > 0 { // after an error the contract no longer takes its parameters, which D047 reports
			byDurable[own[0]] = Principal{Name: PrintedName(c, i), Flags: paramFlags(i.Values), Own: own, Shared: shared}
		}
	}
	return sorted.Values(byDurable), nil
}

// paramFlags returns the flags that state recorded parameters, or a placeholder for the file if --set cannot state them.
func paramFlags(values map[string]any) (flags string) {
	for _, name := range sorted.Keys(values) {
		text, fits := Setting(values[name])
		if !fits {
			return " -f PARAMS_FILE"
		}
		if text != "" {
			flags += " --set " + show.Word(name+"="+text)
		}
	}
	return flags
}

// Setting returns a recorded parameter as --set takes it. fits is false if only a file can state it.
func Setting(value any) (text string, fits bool) {
	switch v := value.(type) {
	case nil:
		return "", true
	case string, bool:
		return fmt.Sprint(v), true
	case []any:
		var items []string
		for _, item := range v {
			text, is := item.(string)
			if !is {
				return "", false
			}
			items = append(items, text)
		}
		return strings.Join(items, ","), true
	}
	return "", false
}
