package root

import (
	"cmp"
	"io"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/manual"
	"github.com/cotalctl/cotalctl/matrix"
)

// names returns the values to offer for a flag or an argument. It reads only local files, and ignores errors, which a completion cannot show.
func (t *typed) names(v *kong.Value, begun string) []candidate {
	var names []string
	path := t.command.Path()
	ofSpace := slices.Contains([]string{"provision space", "space backup", "space restore", "space move"}, path)
	switch {
	case v.Enum != "":
		names = sorted.Keys(v.EnumMap())
	case v.Name == "what" && path == "explain":
		return pageNames()
	case v.Name == "profile", v.Name == "as-found", v.Name == "name" && t.command.Name == "scoped":
		names = t.profiles()
	case v.Name == "user":
		names = t.users()
	case v.Name == "renew", v.Name == "name" && path == "log":
		names = append(t.users(), t.profiles()...)
	case v.Name == "space", v.Name == "name" && ofSpace:
		names = t.spaces()
	case v.Name == "env":
		names = record.EnvironmentsOf(cmp.Or(t.policy(), flags.LocalPolicy))
	case v.Name == "contract" && len(begun) > 2: // for less, the shell offers files
		names = matrix.EmbeddedNames()
	}
	return slice.Map(sorted.Set(names), func(name string) candidate { return candidate{text: name} })
}

// pageNames returns the pages and the codes that the explain command can print.
func pageNames() []candidate {
	pages, _ := manual.Read(docs.Files)
	return slice.Map(pages.Pages, func(page manual.Page) candidate {
		return candidate{page.Name, textfmt.Shorten(page.Title, app.ListedTitle)}
	})
}

func (t *typed) dir() string { return kong.ExpandPath(cmp.Or(t.values["dir"], localSpaceDir)) }

// policy returns the policy or contract that the line names, or "".
func (t *typed) policy() string {
	return cmp.Or(t.values["contract"], t.values[policyFlag], firstThat(t.arguments, matrix.IsPolicyName))
}

func (t *typed) spaces() []string {
	dir, err := keydir.OpenRecords(t.dir())
	if err != nil {
		return nil
	}
	names, _ := dir.Spaces()
	return names
}

// chosenSpaces returns the space that the line names. Without one it returns the first few, because --space may still follow.
func (t *typed) chosenSpaces() []string {
	const most = 8
	if name := t.values["space"]; name != "" {
		return []string{name}
	}
	all := t.spaces()
	return all[:min(most, len(all))]
}

// loadContracts returns those that the command may work on.
func (t *typed) loadContracts() (found []*contract.Contract) {
	choice := flags.ContractFlags{Contract: t.policy(), EnvFlag: flags.EnvFlag{Env: t.values["env"]}}.Choice()
	names := t.chosenSpaces()
	if choice.Contract == "" && len(names) == 0 && exists(flags.LocalPolicy) {
		choice.Contract = flags.LocalPolicy
	}
	if choice.Contract != "" || len(names) == 0 {
		if c, err := record.LoadIn(cmp.Or(choice.Contract, choice.Default), choice.Environment); err == nil {
			found = append(found, c)
		}
		return found
	}
	for _, name := range names {
		if c, _, _, err := choice.LoadFor(record.Place{Dir: t.dir(), Space: name, Notes: io.Discard}, record.MustExist); err == nil {
			found = append(found, c)
		}
	}
	return found
}

func (t *typed) profiles() (names []string) {
	for _, c := range t.contracts() {
		for name, profile := range c.Profiles {
			if !profile.Builtin {
				names = append(names, name)
			}
		}
	}
	return names
}

// users returns those that the policy lists, and those with a credential on record.
func (t *typed) users() (names []string) {
	for _, c := range t.contracts() {
		for _, user := range c.Users {
			names = append(names, user.Name)
		}
	}
	dir, err := keydir.OpenRecords(t.dir())
	if err != nil {
		return names
	}
	for _, name := range t.chosenSpaces() {
		issued, _ := dir.Issued(name, time.Now())
		for _, credential := range issued {
			names = append(names, cmp.Or(credential.Name, credential.User))
		}
	}
	return names
}
