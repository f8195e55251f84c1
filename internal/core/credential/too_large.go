package credential

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// way is a change of the parameters that makes the credential smaller.
type way struct {
	compile.Alternative
	size int // size of the JWT in bytes
}

// waysShown limits the suggestions in a message.
const waysShown = 3

// addSuggestions adds suggestions to a [mint.GateError]: changes that make the credential fit, those with the fewest changed values and the
// smallest loss first. Each is compiled and measured.
func (o Order) addSuggestions(err error, issuer *mint.Issuer, r mint.Request) error {
	var gate *mint.GateError
	if !errors.As(err, &gate) {
		return err
	}
	measure := func(in compile.Input) (int, bool) {
		scope, err := compile.NewScope(o.Contract, o.Topology, o.Profile, in)
		if err != nil {
			return 0, false
		}
		set, err := compile.Compile(scope, o.Account)
		if err != nil {
			return 0, false
		}
		r := r
		r.Set = set
		return o.size(issuer, r, scope)
	}
	ways := waysDown(o.Profile, o.Input, gate, measure)
	for _, w := range ways[:min(len(ways), waysShown)] {
		gate.Ways = append(gate.Ways, fmt.Sprintf("%s, which saves %d bytes and leaves %d", w.Text, gate.Size-w.size, w.size))
	}
	if size, ok := o.scopedSize(issuer, r); ok && size <= gate.Gate {
		gate.Ways = append(gate.Ways, fmt.Sprintf("a scoped signing key (cotalctl provision scoped %s, mint --scoped), which leaves %d",
			o.Profile.Name, size))
	}
	return err
}

// scopedSize returns the size of the credential under a scoped signing key with [compile.FixLeast], which loses no permission.
func (o Order) scopedSize(issuer *mint.Issuer, r mint.Request) (int, bool) {
	if o.Template != nil || Unscopable(o.Profile, o.Account) != nil {
		return 0, false
	}
	t, err := compile.NewTemplate(o.Contract, o.Topology, o.Profile, compile.Fixed(o.Profile, o.Input.Values, compile.FixLeast), o.Account)
	if err != nil {
		return 0, false
	}
	scope, err := compile.NewScope(o.Contract, o.Topology, o.Profile, o.Input)
	if err != nil {
		return 0, false
	}
	r.Scoped, r.Name = true, ""
	o.Template = t
	return o.size(issuer, r, scope)
}

// size returns the size of the JWT for r with the tags of scope.
func (o Order) size(issuer *mint.Issuer, r mint.Request, scope *compile.Scope) (int, bool) {
	var err error
	if r.Tags, err = o.Tags(scope); err != nil {
		return 0, false
	}
	claims, err := issuer.Claims(r)
	if err != nil {
		return 0, false
	}
	return claims.JWTBytes, true
}

// waysDown returns the parameter changes that make a credential small enough, cheapest first. It tries another value for a choice, a
// shorter list, and a shorter list together with the best choice that is not enough alone.
func waysDown(p *contract.Profile, in compile.Input, gate *mint.GateError, measure func(compile.Input) (int, bool)) []way {
	var fit []way
	best := way{Alternative: compile.Alternative{Input: in}, size: gate.Size}
	for _, c := range compile.Choices(p, in) {
		size, ok := measure(c.Input)
		switch {
		case !ok:
		case size <= gate.Gate:
			fit = append(fit, way{c, size})
		case size < best.size:
			best = way{c, size}
		}
	}
	fit = append(fit, shorterLists(p, way{Alternative: compile.Alternative{Input: in}}, gate.Gate, measure)...)
	if best.Text != "" {
		fit = append(fit, shorterLists(p, best, gate.Gate, measure)...)
	}
	slices.SortFunc(fit, func(a, b way) int {
		return cmp.Or(cmp.Compare(a.Changed, b.Changed), cmp.Compare(b.size, a.size), cmp.Compare(a.Text, b.Text))
	})
	return fit
}

// shorterLists starts from the change from, and finds for each list parameter the fewest items to remove so that the JWT fits in gate.
func shorterLists(p *contract.Profile, from way, gate int, measure func(compile.Input) (int, bool)) []way {
	var out []way
	lists := compile.Lists(p, from.Input)
	for _, name := range sorted.Keys(lists) {
		least, best, largest := lists[name]+1, way{}, ""
		for low, high := 1, lists[name]; low <= high; {
			n := (low + high) / 2
			in, text := compile.Shorter(from.Input, name, n)
			size, ok := measure(in)
			if !ok || size > gate {
				low = n + 1
				continue
			}
			least, best, largest, high = n, way{compile.Alternative{Input: in}, size}, text, n-1
		}
		if least > lists[name] {
			continue
		}
		best.Text, best.Changed = fmt.Sprintf("%s without %d of its %d", name, least, lists[name]), from.Changed+least
		if least == 1 {
			best.Text = fmt.Sprintf("%s without %.40s", name, largest)
		}
		if from.Text != "" {
			best.Text = from.Text + " and " + best.Text
		}
		out = append(out, best)
	}
	return out
}
