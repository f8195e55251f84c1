package spaces_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/spaces"
)

func TestPolicyWithFilesAndEnvironments(t *testing.T) {
	t.Parallel()
	const (
		main = "policy: shop\ninclude: team.yaml\nenvironments: [staging, prod, broken]"
		team = `profiles: {web: {publish: clicks}}
environments:
  staging: {profiles: {tester: {publish: tests}}}
  prod: {profiles: {oncall: {subscribe: alerts}}}
  broken: {tests: {web: {cannot: publish clicks}}}`
	)
	folder := t.TempDir()
	file := filepath.Join(folder, "policy.yaml")
	must.OK(os.WriteFile(file, []byte(main), 0o600))
	must.OK(os.WriteFile(filepath.Join(folder, "team.yaml"), []byte(team), 0o600))
	d := must.Get(spaces.Open(spaces.Config{Dir: filepath.Join(folder, "D")}))
	check := func(env string) error { return spaces.Check(spaces.Policy{File: file, Environment: env}) }
	apply := func(env string) error {
		return errorOf(d.Apply(t.Context(), spaces.Policy{File: file, Environment: env}))
	}
	mint := func(profile string) error { return errorOf(d.Mint(t.Context(), "shop", spaces.User{Profile: profile})) }
	for _, step := range []struct {
		name      string
		got, want error
		text      string
	}{
		{"check one", check("prod"), nil, ""},
		{"check all", check(""), spaces.ErrRefused, "team.yaml:5"},
		{"check a misspelt one", check("prdo"), spaces.ErrInvalid, `no environment "prdo"`},
		{"check a text", spaces.Check(spaces.Policy{File: file, Text: []byte(main)}), spaces.ErrInvalid, "include needs the folder"},
		{"apply none", apply(""), spaces.ErrInvalid, "none was chosen"},
		{"apply one", apply("prod"), nil, ""},
		{"apply the remembered one", apply(""), nil, ""},
		{"apply another", apply("staging"), spaces.ErrRefused, "belongs to environment prod"},
		{"mint its profile", mint("oncall"), nil, ""},
		{"mint that of another", mint("tester"), spaces.ErrInvalid, "tester"},
	} {
		if !errors.Is(step.got, step.want) || !strings.Contains(fmt.Sprint(step.got), step.text) {
			t.Errorf("%s: got %v, want %v with %q", step.name, step.got, step.want, step.text)
		}
	}
}
