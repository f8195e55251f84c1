package audit

import (
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
)

// Deputy is one class of messages that a user can make the server publish on subjects that the user has no grant for. This is possible
// because permissions do not restrict the reply subject of a request or the subject of a delivery.
type Deputy struct {
	Subject   string   `json:"subject"` // a profile, or the name of a user
	Profile   string   `json:"profile"` // "" if the user has no profile of the contract
	Topology  string   `json:"topology"`
	Account   string   `json:"account"`   // the account in which the server publishes
	Class     string   `json:"class"`     // one of the contract format's deputy classes
	Rows      []string `json:"rows"`      // the rows that allow the entry, sorted; empty if unknown
	Targets   []string `json:"targets"`   // patterns of the subjects that the messages can be sent to
	Except    []string `json:"except"`    // the parts of Targets that the server refuses
	Stores    []string `json:"stores"`    // resources of the contract that store the messages
	FreeOnly  []string `json:"free_only"` // the Stores whose existing messages cannot be overwritten
	Residuals []string `json:"residuals"` // the residuals of Rows that declare the class
	File      string   `json:"file"`      // the credential's file
}

// Deputies lists what each profile of cfg.Contract can make the server publish, sorted by profile, account and class. Compile errors are
// returned as [problem.Problems], together with the rest of the list.
func Deputies(cfg Config) ([]Deputy, error) {
	r, err := newContractRun("deputies", cfg)
	if err != nil {
		return nil, err
	}
	for _, profile := range sorted.Values(cfg.Contract.Profiles) {
		for n := range 2 {
			for u, h := range r.Contract.Samples(profile, n) {
				r.deputies.add(r.ownerOf(u, h), deputiesOf(h))
			}
		}
	}
	return r.deputies.sorted(), r.Contract.Problems.Err()
}

// SetDeputies lists what a user with one compiled set of cfg.Contract can make the server publish.
func SetDeputies(cfg Config, set *compile.PermissionSet) ([]Deputy, error) {
	r, err := newContractRun("deputies", cfg)
	if err != nil {
		return nil, err
	}
	u := inventory.Compiled(set)
	h := grantee.New(r.Contract, u)
	r.deputies.add(r.ownerOf(u, h), deputiesOf(h))
	return r.deputies.sorted(), r.Contract.Problems.Err()
}

// deputiesOf lists what a user can make the server publish: one Deputy for each account and class of messages.
func deputiesOf(h *grantee.Grantee) []Deputy {
	table, seen := deputyTable{}, map[*deputy.Reach]Deputy{}
	for _, space := range h.DeputySpaces() {
		for _, p := range h.DeputyPowers(space) {
			d, known := seen[p.Reach]
			if !known {
				d = Deputy{Topology: h.Contract.Placed.Name, Account: p.Account, Targets: deputy.Union(nil, p.Targets...), Except: deputy.Union(nil, p.Except...)}
				for route := range p.Routes {
					if d.Stores = append(d.Stores, route.ID); route.Keeps() {
						d.FreeOnly = append(d.FreeOnly, route.ID)
					}
				}
				d.Stores, d.FreeOnly = sorted.Set(d.Stores), sorted.Set(d.FreeOnly)
				seen[p.Reach] = d
			}
			d.Class, d.Rows = p.Class, deputy.Union(nil, h.Rows[p.Grant]...)
			for _, row := range d.Rows {
				d.Residuals = deputy.Union(d.Residuals, h.Contract.Declaring(row, p.Class)...)
			}
			table.add(noOwner, []Deputy{d})
		}
	}
	return table.sorted()
}

// deputyTable merges Deputy values by subject, file, account and class.
type deputyTable map[[4]string]*Deputy

func (t deputyTable) add(o *owner, lines []Deputy) {
	for _, d := range lines {
		d.Subject, d.File, d.Profile = o.show(o.Name), problem.Redact(o.At.File), o.profile
		key := [4]string{d.Subject, d.File, d.Account, d.Class}
		if old := t[key]; old != nil {
			d.Rows, d.Residuals = deputy.Union(old.Rows, d.Rows...), deputy.Union(old.Residuals, d.Residuals...)
			d.Stores, d.FreeOnly = deputy.Union(old.Stores, d.Stores...), deputy.Union(old.FreeOnly, d.FreeOnly...)
			d.Targets = deputy.Union(old.Targets, d.Targets...)
			d.Except = slices.DeleteFunc(slices.Clone(old.Except), func(p string) bool { return !slices.Contains(d.Except, p) }) // keep only shared exceptions
		}
		t[key] = &d
	}
}

func (t deputyTable) sorted() []Deputy {
	lines := make([]Deputy, 0, len(t))
	for _, key := range slices.SortedFunc(maps.Keys(t), func(a, b [4]string) int { return slices.Compare(a[:], b[:]) }) {
		d := t[key]
		for _, list := range []*[]string{&d.Rows, &d.Targets, &d.Except, &d.Stores, &d.FreeOnly, &d.Residuals} {
			*list = nonNil(*list)
		}
		lines = append(lines, *d)
	}
	return lines
}
