package rego

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// entryPoint is the name of the set in which a rule returns its findings.
const entryPoint = "findings"

// described is a rule's metadata and the path of its entry point.
type described struct {
	audit.PolicyRule
	path ast.Ref
}

// pkg collects the modules of one package.
type pkg struct {
	name     string
	at       *ast.Module
	findings *ast.Location
	notes    []*ast.Annotations // the annotations with scope package
}

// describe lists the rules, sorted. A package that defines findings is a rule. Any other is a library, and must not state a severity.
func (s *source) describe() ([]described, problem.Problems) {
	var out []described
	var probs problem.Problems
	fail := func(l *ast.Location, what, hint string) {
		probs = append(probs, &problem.Problem{Pos: posOf(l), What: what, Hint: hint})
	}
	for _, p := range s.packages() {
		switch {
		case len(p.notes) > 1:
			fail(p.notes[1].Location, "package "+p.name+" has metadata twice", "")
		case p.findings == nil && len(p.notes) == 1 && p.notes[0].Custom["severity"] != nil:
			fail(p.at.Package.Location, "package "+p.name+" states a severity and has no "+entryPoint,
				"write: "+entryPoint+" contains f if { … }")
		case p.findings == nil:
		case len(p.notes) == 0:
			fail(p.at.Package.Location,
				"package "+p.name+" has "+entryPoint+" but no metadata; it needs a title (the code), a description and custom.severity",
				"write a # METADATA comment above the package line")
		default:
			d, err := ruleOf(p)
			if err != nil {
				fail(p.notes[0].Location, "package "+p.name+": metadata: "+err.Error(), "")
				continue
			}
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b described) int { return cmp.Or(cmp.Compare(a.Code, b.Code), a.Pos.Compare(b.Pos)) })
	return out, probs
}

func (s *source) packages() []*pkg {
	byName := map[string]*pkg{}
	for _, file := range sorted.Keys(s.modules) {
		m := s.modules[file]
		name := packageName(m)
		p := byName[name]
		if p == nil {
			p = &pkg{name: name, at: m}
			byName[name] = p
		}
		for _, r := range m.Rules {
			if first := r.Head.Ref()[0].Value; p.findings == nil && first.Compare(ast.Var(entryPoint)) == 0 {
				p.findings = r.Location
			}
		}
		for _, a := range m.Annotations {
			if a.Scope == "package" {
				p.notes = append(p.notes, a)
			}
		}
	}
	return sorted.Values(byName)
}

func ruleOf(p *pkg) (described, error) {
	a := p.notes[0]
	d := described{path: p.at.Package.Path.Append(ast.StringTerm(entryPoint))}
	d.Code, d.Title, d.Pos = a.Title, oneLine(a.Description), posOf(p.findings)
	var err error
	if d.Severity, err = text(a, "severity"); err != nil {
		return d, err
	}
	if d.Hint, err = text(a, "hint"); err != nil {
		return d, err
	}
	restates, err := text(a, "restates")
	switch {
	case err != nil:
		return d, err
	case d.Code == "":
		return d, fmt.Errorf("title is missing; it must be the code of the rule, such as R001")
	case d.Title == "":
		return d, fmt.Errorf("description is missing; it must say what the rule finds")
	case !slices.Contains(severities, d.Severity):
		return d, fmt.Errorf("custom.severity must be one of %s, not %q", strings.Join(severities, ", "), d.Severity)
	case restates != "":
		return d, fmt.Errorf("custom.restates is not supported: remove it")
	}
	d.Cite = citeOf(a)
	return d, nil
}

var severities = []string{audit.Error, audit.Warning, audit.Note}

func text(a *ast.Annotations, key string) (string, error) {
	v, ok := a.Custom[key]
	if !ok {
		return "", nil
	}
	s, ok := v.(string)
	if !ok {
		return "", fmt.Errorf("custom.%s must be a string, not %v", key, v)
	}
	return s, nil
}

// citeOf builds a rule's citation from its related resources.
func citeOf(a *ast.Annotations) string {
	var out []string
	for _, r := range a.RelatedResources {
		ref := r.Ref.String()
		if plain, err := url.PathUnescape(ref); err == nil {
			ref = plain
		}
		out = append(out, cmp.Or(r.Description, ref))
	}
	return strings.Join(out, "; ")
}
