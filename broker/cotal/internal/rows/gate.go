package rows

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/wire/ep"
)

// Op identifies the operation that is changing a gate or a [Head].
type Op struct {
	ID        string `json:"opId"`
	Kind      string `json:"kind"`
	Successor string `json:"successor,omitempty"` // allowed by the specification; the plane neither writes nor reads it
}

func (o Op) wellFormed() bool {
	return ep.ValidID(o.ID) &&
		(o.Kind == Takeover || o.Kind == Registration || o.Successor == "" && (o.Kind == Activation || o.Kind == Retirement))
}

// Gate is the entry gate.<lifecycleUid> or, with Coordinates, epgate.<endpoint>.<instanceId>. Credentials are issued only while it is open.
type Gate struct {
	State      string `json:"state"`
	Generation uint64 `json:"generation"`
	*Coordinates
	Op Op `json:"op,omitzero"`
}

// Coordinates are the fields that only an endpoint's gate has.
type Coordinates struct {
	Epoch         uint64 `json:"processEpoch"`
	Registration  uint64 `json:"registrationRevision"`
	NameAuthority uint64 `json:"nameAuthorityRevision"`
	Principal     string `json:"principal"`
}

func (g Gate) valid(key string) error {
	endpoint := g.Coordinates != nil
	return cmp.Or(need(endpoint == strings.HasPrefix(key, "epgate."), "endpoint gates, and no others, have an epoch and a principal"),
		need(!endpoint || ValidPrincipal(g.Principal), "principal must be <owner>.<actor>"),
		need(g.State != Open || g.Op == Op{}, "an open gate has no op"),
		need(g.State == Open || g.Op.wellFormed(), "a gate that is not open needs an op"),
		need(endpoint && g.Op.Kind != Activation || !endpoint && g.Op.Kind != Registration, "only lifecycles are activated, and only endpoints registered"))
}

func mayMove(kind, from, to string) error {
	return need(slices.Contains(gateKinds[[2]string{from, to}], kind), fmt.Sprintf("no %s moves a gate from %q to %q", kind, from, to))
}

func (g Gate) born() error {
	return cmp.Or(mayMove(g.Op.Kind, "", g.State), need(g.Generation == 0, "a gate begins at generation 0"))
}

func (g Gate) follows(old Gate) error {
	want := old
	want.State = g.State
	switch {
	case old.State == g.State:
		return unchanged(old, g)
	case g.State == Frozen:
		want.Op = g.Op
		return cmp.Or(mayMove(g.Op.Kind, Open, Frozen), unchanged(want, g))
	case g.State == Open:
		want.Op, want.Generation = Op{}, old.Generation+1
		if old.Coordinates != nil {
			want.Coordinates = new(old.after(old.Op.Kind, *g.Coordinates))
		}
	}
	return cmp.Or(mayMove(old.Op.Kind, Frozen, g.State), unchanged(want, g))
}

// after returns c, updated with the fields of next that an operation of the given kind may change.
func (c Coordinates) after(kind string, next Coordinates) Coordinates {
	if kind == Takeover {
		c.Epoch++
	} else {
		c.Registration, c.NameAuthority = max(c.Registration, next.Registration), max(c.NameAuthority, next.NameAuthority)
	}
	return c
}

// Outcome is the entry stage.<opId>.outcome. It has the Coordinates that the operation writes when it reopens an endpoint's gate.
type Outcome struct {
	OpID string `json:"opId"`
	Coordinates
}

func (o Outcome) valid(key string) error { return at(key, "stage."+o.OpID+".outcome") }

// SourceGate is the entry srcgate.<issuerKeyId>.<id>. Credentials can be derived from that handle only while it is open.
type SourceGate struct {
	State string `json:"state"`
}

func (SourceGate) valid(string) error { return nil }
