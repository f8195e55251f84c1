package main

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// The classes of mutants.
const (
	classDeny      = "deny-dropped"
	classWiden     = "token-widened"
	classEpoch     = "epoch-widened"
	classTail      = "tail-opened"
	classQueue     = "queue-changed"
	classInbox     = "inbox-widened"
	classProfile   = "profile-swapped"
	classUntrusted = "to-untrusted"
	classUntagged  = "to-untagged"
	classAccount   = "account-swapped"
	classPlacement = "placed-elsewhere"
	classProtect   = "protect-dropped"
	classSetting   = "setting-weakened"
)

// classes lists all classes, in the order of the report.
var classes = []string{classDeny, classWiden, classEpoch, classTail, classQueue, classInbox, classProfile, classUntrusted, classUntagged,
	classAccount, classPlacement, classProtect, classSetting}

// declaredClasses lists the classes whose faults are not in a row.
var declaredClasses = []string{classPlacement, classProtect, classSetting}

// mutant is one injected fault. Each attempt injects it into a different base. The mutant is equivalent if every attempt is.
type mutant struct {
	contract, topology string
	row, class         string // row: its id, or the id of a resource or profile that the fault is in
	file               string // the file of the row
	profile            string // the profile that gets the faulty set
	before, after      string
	attempts           []attempt
}

// attempt injects a fault once and compares the result with the original.
type attempt interface {
	// judge returns what the fault newly admits, and the codes of the errors that it causes.
	judge(j judges) (outcome, error)
}

// outcome is the result of one attempt.
type outcome struct {
	gain    string   // the newly admitted operation; "" if there is provably none
	codes   []string // codes of the new error findings
	refused string   // the compiler's error, if it refuses the result
	lawful  string   // another sample of the profile that admits all of the faulty set, or ""
}

// Verdicts on a mutant.
const (
	killed     = "killed"
	refused    = "refused"
	survived   = "survived"
	equivalent = "equivalent"
)

// result is the verdict on a mutant, with its evidence. A mutant is killed if the audit reports a new error or the compiler refuses the
// set. The two are counted apart.
type result struct {
	*mutant
	verdict string
	by      []string // codes that killed the mutant
	witness string   // the newly admitted operation, the proof of equivalence, or the compiler's error
	lawful  string   // another sample of the profile that admits as much as this surviving mutant, or ""
}

// run tries the attempts until one is not equivalent.
func (m *mutant) run(j judges) (result, error) {
	for _, a := range m.attempts {
		o, err := a.judge(j)
		if err != nil {
			return result{}, fmt.Errorf("%s %s, row %s, %s, %s → %s: %w", m.contract, m.topology, m.row, m.class, m.before, m.after, err)
		}
		switch {
		case o.refused != "":
			return result{m, refused, nil, o.refused, ""}, nil
		case o.gain == "":
			continue
		case len(o.codes) > 0:
			return result{m, killed, o.codes, o.gain, ""}, nil
		default:
			return result{m, survived, nil, o.gain, o.lawful}, nil
		}
	}
	return result{m, equivalent, nil, m.proof(), ""}, nil
}

// proof says why a mutant is equivalent.
func (m *mutant) proof() string {
	if _, ok := m.attempts[0].(inContract); ok {
		return "no setting is weaker, and no set of a profile admits more"
	}
	return fmt.Sprintf("the sets with it admit nothing that those without it do not, in each of %d", len(m.attempts))
}

// inSet is an attempt that changes one permission set. The holder may have had no credential in the account before.
type inSet struct {
	w       *world
	holder  audit.Holder
	profile string // "" for a credential without a profile
	account string
	whole   *compile.PermissionSet // the set without the fault; if nil, it is built from had
	had     []compile.Grant
	grants  func() []compile.Grant
	edit    func([]compile.Grant) []compile.Grant // applied after the closing denies are added
}

func (a inSet) judge(j judges) (outcome, error) {
	set, err := a.w.seal(a.profile, a.account, a.grants(), a.edit)
	if err != nil {
		return outcome{refused: err.Error()}, nil
	}
	whole := a.whole
	if whole == nil {
		if whole, err = a.w.seal(a.profile, a.account, a.had, nil); err != nil {
			return outcome{}, err
		}
	}
	g, ok := gained(set, whole)
	if !ok {
		return outcome{}, nil
	}
	judge, err := j.of(a.w)
	if err != nil {
		return outcome{}, err
	}
	found, err := a.w.errors(judge, a.holder, set)
	if err != nil {
		return outcome{}, err
	}
	if a.whole == nil && len(found) > 0 { // requireClean has already checked the sets of the bases
		before, err := judge.Set(a.holder, whole)
		if err != nil {
			return outcome{}, err
		}
		found = slices.DeleteFunc(found, func(f audit.Finding) bool { return hasFinding(before, f) })
	}
	out := outcome{gain: g.String(), codes: codesOf(found)}
	if len(found) == 0 {
		out.lawful = a.lawful(set)
	}
	return out, nil
}

// lawful returns another sample of the profile that admits everything that set does, or "". If there is one, an audit cannot detect the
// fault without knowing the parameters.
func (a inSet) lawful(set *compile.PermissionSet) string {
	for _, b := range a.w.bases {
		if b.profile.Name == a.profile && b.account == a.account {
			if _, more := gained(set, b.set); !more {
				return b.sample
			}
		}
	}
	return ""
}

// hasFinding reports whether before contains a finding like f.
func hasFinding(before []audit.Finding, f audit.Finding) bool {
	return slices.ContainsFunc(before, func(b audit.Finding) bool { return b.Code == f.Code && b.Entry == f.Entry && b.Message == f.Message })
}

func codesOf(found []audit.Finding) []string {
	return sorted.Set(slice.Map(found, func(f audit.Finding) string { return f.Code }))
}

// judges caches one audit.Judge per world. Each goroutine has its own.
type judges map[*world]*audit.Judge

func (j judges) of(w *world) (_ *audit.Judge, err error) {
	if j[w] == nil {
		j[w], err = audit.NewJudge(w.config())
	}
	return j[w], err
}
