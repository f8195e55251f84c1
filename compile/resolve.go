package compile

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Bounds of any subject that a row may name.
const (
	MaxSubjectBytes  = 1024
	MaxSubjectTokens = 16 // API subjects may have apiTokens more
)

// apiTokens is the longest prefix in front of a filter: $JS.API.CONSUMER.CREATE.<stream>.<consumer>.
const apiTokens = 6

// MaxGrants limits the grants of one credential, to stop work on hostile input early. The JWT size limit is about a hundred times lower.
const MaxGrants = 20000

// errTooMany stops a resolution that has produced more grants than any credential can hold.
var errTooMany = errors.New("too many grants")

// Dir is the direction of a grant.
type Dir string

// The two directions of a permission set.
const (
	Pub Dir = "pub"
	Sub Dir = "sub"
)

// Grant is one permission that a row resolves to.
type Grant struct {
	Row   *contract.Row // for a closing deny, the row of the allow that it closes
	Rows  []string      // ids of all rows merged into this grant
	Deny  bool
	Dir   Dir
	Entry subject.Entry
	// Stored are the subjects of the stream messages that the grant lets the user pull into its inbox. A subscribe deny that matches one
	// withholds the message silently (broker-facts "Closing denies").
	Stored []subject.Pattern
}

// Resolve returns the grants of the scope's profile in one account, in row order. Problems carry the row's position and id.
func Resolve(s *Scope, account string) ([]Grant, error) {
	grants, err := resolveRows(s, account)
	return underCeiling(s.profile, grants), err
}

// resolveRows is [Resolve] without the ceiling.
func resolveRows(s *Scope, account string) ([]Grant, error) {
	r := &resolver{account: account, grants: make([]Grant, 0, 64)}
	s = s.clone()
	rows := granting(s.c, s.topology, s.profile)
	if s.in.Rows != nil {
		rows = slices.Values(s.in.Rows)
	}
	for row := range rows {
		r.row, r.rows, r.from = row, nil, nil
		if err := s.bindings(row.Each, r.binding); err != nil {
			if errors.Is(err, errTooMany) {
				return nil, &problem.Problem{Pos: row.Pos, Row: row.ID, What: fmt.Sprintf("the credential has more than %d grants", MaxGrants),
					Hint: "shorten the lists that the row iterates"}
			}
			r.fail(err)
		}
	}
	r.probs = append(r.probs, s.checkOverlayGrants(r.grants, account)...)
	return r.grants, r.probs.Err()
}

// granting yields the rows that can grant something to a profile. A "share" row configures accounts and grants nothing.
func granting(c *contract.Contract, t *contract.Topology, p *contract.Profile) iter.Seq[*contract.Row] {
	return func(yield func(*contract.Row) bool) {
		for row := range c.RowsOf(p.Name) {
			if row.In(t.Name) && row.Op.Kind != contract.OpShare && !yield(row) {
				return
			}
		}
	}
}

type resolver struct {
	account  string
	domain   string // the JetStream domain of the resource that the row names
	row      *contract.Row
	rows     []string // the row's id, shared by its grants
	grants   []Grant
	probs    problem.Problems
	bindings int    // bindings tried so far, including those that failed their conditions
	from     *value // innermost list element of the current binding that came from a file
}

// fail records a row's error, at the position of the list element that caused it or else of the row. A missing parameter is reported as a
// problem of the input.
func (r *resolver) fail(err error) {
	var absent *absentError
	if errors.As(err, &absent) && absent.missing != nil {
		p := *absent.missing
		p.Hint = "row " + r.row.ID + " needs it"
		r.probs = append(r.probs, &p)
		return
	}
	p, ok := err.(*problem.Problem)
	if !ok {
		p = &problem.Problem{What: err.Error()}
	}
	p.Pos, p.Row = r.row.Pos, r.row.ID
	if r.from != nil {
		p.Pos = r.from.pos
		p.Hint = cmp.Or(p.Hint, "it comes from parameter "+r.from.path)
	}
	r.probs = append(r.probs, p)
}

// binding emits the row's grants for one combination of values of its "each" items, if those values meet the row's conditions.
func (r *resolver) binding(s *Scope) error {
	if r.bindings++; r.bindings > 10*MaxGrants {
		return errTooMany
	}
	if ok, err := s.use(r.row.When); !ok {
		return err
	}
	for i := range s.frames {
		if v := s.frames[i].v; v.pos != (problem.Pos{}) {
			r.from = v
		}
	}
	if r.row.Unbound != "" {
		child := *s
		child.unbound = r.row.Unbound
		s = &child
	}
	if r.rowAccount(s) == r.account {
		if err := r.emit(s); err != nil {
			return err
		}
	}
	r.from = nil
	return nil
}

// add checks one pattern and appends its grant.
func (r *resolver) add(dir Dir, text, queue string, stored ...subject.Pattern) error {
	p, err := subject.ParseStrict(text)
	if err != nil && text == r.row.Op.Subject.Source { // the loader admits it only as a literal
		_, err = subject.ParseStrict(subject.Plain(text))
		p = subject.Pattern(text)
	}
	if err != nil {
		return &problem.Problem{What: "subject is not valid: " + err.Error() + "; the entry is " + quote(text) + "; use tokens, * and a final >"}
	}
	if err := checkBounds(text); err != nil {
		return err
	}
	if dir == Pub && !r.row.Deny {
		if err := checkTail(text); err != nil {
			return err
		}
	}
	if len(r.grants) >= MaxGrants && !r.row.Builtin { // a built-in row has only a few grants
		return errTooMany
	}
	if r.rows == nil {
		r.rows = []string{r.row.ID}
	}
	if len(r.grants) == cap(r.grants) {
		r.grants = slices.Grow(r.grants, len(r.grants)+1) // append would grow a long list by only a quarter
	}
	r.grants = append(r.grants, Grant{Row: r.row, Rows: r.rows, Deny: r.row.Deny, Dir: dir,
		Entry: subject.Entry{Pattern: inDomain(r.domain, p), Queue: queue}, Stored: stored})
	return nil
}

func checkBounds(text string) error {
	if len(text) > MaxSubjectBytes {
		return &problem.Problem{What: "subject is too long", Got: fmt.Sprintf("%d bytes", len(text)), Want: fmt.Sprintf("at most %d", MaxSubjectBytes)}
	}
	most := MaxSubjectTokens
	if strings.HasPrefix(text, "$JS.") {
		most += apiTokens
	}
	if n := strings.Count(text, ".") + 1; n > most {
		return &problem.Problem{What: "subject has too many tokens", Got: fmt.Sprint(n), Want: fmt.Sprintf("at most %d", most)}
	}
	return nil
}

// checkTail rejects an API subject that ends in "*". That also admits ">", and no deny can block only the ">" (broker-facts J1, J4b).
func checkTail(text string) error {
	if strings.HasPrefix(text, apiPrefix) && strings.HasSuffix(text, ".*") {
		return &problem.Problem{What: "API tail ends in *, which also admits every deeper subject and cannot be closed; the entry is " + quote(text) +
			"; use a literal last token, or >",
			Hint: "list the names, or use > where the whole subtree is meant"}
	}
	return nil
}
