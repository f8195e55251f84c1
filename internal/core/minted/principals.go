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

// Principal is an agent or a person that has a valid credential, together with the durable consumers that its newest credential uses.
type Principal struct {
	Name        string   // the name that cotalctl users prints
	Flags       string   // the command-line flags that set its parameters; a space precedes each flag
	Own, Shared []string // names of durables; the shared durables remain when the principal is removed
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
	byDurable := map[string]Principal{} // by the principal's first own durable; a newer credential replaces an older one
	for _, i := range issued {
		in := jwtplan.Fixed(keydir.ScopedKey{Params: i.Values}, space, nil) // turns the recorded parameters into an input
		in.UserKey = compile.PlaceholderKey
		own, shared, err := provision.DurableNames(&provision.Space{Contract: c, Topology: t, Name: space}, record.Principal, in)
		if err == nil && len(own) > 0 { // an error means that the contract no longer accepts the parameters; check D047 reports that
			byDurable[own[0]] = Principal{Name: PrintedName(c, i), Flags: paramFlags(i.Values), Own: own, Shared: shared}
		}
	}
	return sorted.Values(byDurable), nil
}

// paramFlags returns the --set flags for recorded parameters. If --set cannot express a value, it returns -f with a placeholder for a file.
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

// Setting formats a recorded parameter as a value for --set. fits is false if only a parameter file can express the value.
func Setting(value any) (text string, fits bool) {
	switch v := value.(type) {
	case nil:
		return "", true
	case string, bool:
		return fmt.Sprint(v), true
	case []any:
		var items []string
		for _, item := range v {
			text, isString := item.(string)
			if !isString {
				return "", false
			}
			items = append(items, text)
		}
		return strings.Join(items, ","), true
	}
	return "", false
}
