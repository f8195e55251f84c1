// Package learn turns recorded operations into policy lines, and reports which operations a policy would refuse. It proposes a line, loads
// and compiles the file with it, and keeps the line only if it allows an operation that was refused before. Start at Learn in learn.go.
package learn

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
	"github.com/cotalctl/cotalctl/matrix"
)

// Policy is a policy with its files.
type Policy struct {
	File     string
	Files    *policyfiles.Files
	Contract *contract.Contract // nil if the file is empty or does not exist

	logins contract.Logins
	found  map[string]*contract.Found // by profile
}

// Open loads the text of a policy, which may be empty or hold only comments.
func Open(files *policyfiles.Files) (*Policy, error) {
	main := policyfiles.List(files)[0]
	p := &Policy{File: main.Label, Files: files}
	var err error
	for line := range strings.FieldsFuncSeq(strings.TrimPrefix(string(main.Data), "\ufeff"), func(r rune) bool { return r == '\r' || r == '\n' }) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			p.Contract, err = matrix.LoadPolicy(files)
			break
		}
	}
	p.logins, p.found = contract.LoginsOf(p.Contract), map[string]*contract.Found{}
	for _, f := range contract.AsFound(cmp.Or(p.Contract, &contract.Contract{})) {
		p.found[f.Profile] = &f
	}
	return p, err
}

// Has reports whether the policy has the text of some files.
func (p *Policy) Has(files *policyfiles.Files) bool {
	same := func(a, b policyfiles.File) bool { return a.Name == b.Name && bytes.Equal(a.Data, b.Data) }
	return slices.EqualFunc(policyfiles.List(p.Files), policyfiles.List(files), same)
}

func (p *Policy) profile(name string) *contract.Profile {
	if p.Contract == nil || p.Contract.Profiles[name] == nil || p.Contract.Profiles[name].Builtin {
		return nil
	}
	return p.Contract.Profiles[name]
}

// Had returns what as_found or at_most states for a profile, or nil.
func (p *Policy) Had(profile string) *contract.Access {
	if f := p.found[profile]; f != nil {
		return &f.Access
	}
	if ceiling := contract.CeilingOf(p.profile(profile)); ceiling != nil {
		return &ceiling.Access
	}
	return nil
}

// Name turns any text into a valid profile name. It returns "" if the text has no letter.
func Name(text string) string {
	words := strings.FieldsFunc(problem.Redact(text), func(r rune) bool { return !strings.ContainsRune(wordChars, r) })
	name := strings.TrimLeft(strings.ReplaceAll(strings.Join(words, "-"), "__", "-"), digits+"-_")
	if yamledit.IsKeyword(name) {
		return name + "-app"
	}
	return strings.TrimRight(name[:min(len(name), 64)], "-_")
}

// permissions compiles the profile of h. An unknown profile gets no permissions.
func (p *Policy) permissions(h Role) (*subject.Permissions, error) {
	if f := p.found[h.Profile]; f != nil {
		return new(f.Permissions()), nil
	}
	profile := p.profile(h.Profile)
	if profile == nil {
		none := subject.Texts{Deny: []string{">"}}
		perms, _ := subject.Read(none, none)
		return &perms, nil
	}
	return p.compile(profile, h)
}

// granted is permissions without the allow lists of a ceiling: what the lines of an existing profile ask for.
func (p *Policy) granted(h Role) (*subject.Permissions, error) {
	profile := p.profile(h.Profile)
	if contract.CeilingOf(profile) != nil {
		profile = new(*profile)
		contract.SetCeiling(profile, &contract.Ceiling{})
	}
	return p.compile(profile, h)
}

func (p *Policy) compile(profile *contract.Profile, h Role) (*subject.Permissions, error) {
	values := map[string]string{}
	for _, param := range profile.Params {
		if value, ok := h.Values[param.Name]; ok {
			values[param.Name] = value
		} else if param.Name != compile.SpaceParam {
			return nil, &problem.Problem{Pos: profile.Pos, What: fmt.Sprintf("profile %s needs a value for {%s}", h.Profile, param.Name),
				Hint: fmt.Sprintf("add --set %s=VALUE, with the value that the program uses", param.Name)}
		}
	}
	in, err := apply.Input(p.Contract, profile, values)
	if err != nil {
		return nil, err
	}
	topology, _ := p.Contract.Topology("")
	scope, err := compile.NewScope(p.Contract, topology, profile, in)
	if err != nil {
		return nil, err
	}
	set, err := compile.Compile(scope, "")
	if err != nil {
		return nil, err
	}
	w := set.JWT()
	perms, errs := subject.Read(subject.Texts{Allow: w.Pub.Allow, Deny: w.Pub.Deny}, subject.Texts{Allow: w.Sub.Allow, Deny: w.Sub.Deny})
	return &perms, errors.Join(errs...)
}

func direction(k record.Kind) subject.Dir {
	if k == record.Subscribe || k == record.Inbox {
		return subject.Sub
	}
	return subject.Pub
}

func decide(perms *subject.Permissions, dir subject.Dir, subj, queue string) subject.Decision {
	if dir == subject.Sub {
		return perms.CanSubscribe(subj, queue)
	}
	return perms.CanPublish(subj)
}
