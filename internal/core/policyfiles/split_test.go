package policyfiles_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/matrix"
)

var policies = flag.Int("policies", map[bool]int{false: 40, true: 1000}[tier.Long], "valid policies that TestSplitKeepsTheMeaning draws")

// TestSplitKeepsTheMeaning draws its first policy from RAPID_SEED, and each further one from the next number. -artifacts keeps the files.
func TestSplitKeepsTheMeaning(t *testing.T) {
	invalid := 0
	for i := 0; i < *policies+invalid; i++ {
		seed := tier.Seed() + uint64(i)
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if !checkSplit(t, dice{rand.New(rand.NewPCG(seed, 0))}) {
				invalid++
			}
		})
		if invalid > 10+*policies {
			t.Fatal("most of the drawn policies are not valid")
		}
	}
	t.Logf("compared %d valid policies, and %d that are refused", *policies, invalid)
}

func checkSplit(t *testing.T, d dice) (valid bool) {
	text := format(d.policy())
	p := parse(text)
	d.intoSets(p)
	env := pick(d, "", "prod", "prod")
	if env != "" {
		d.intoEnvironments(p)
	}
	dir := t.ArtifactDir()
	writeFiles(dir, map[string]string{"flat.yaml": text})
	writeFiles(filepath.Join(dir, "split"), d.intoFiles(p))
	files := must.Get(policyfiles.Read(filepath.Join(dir, "split", "policy.yaml"))).In(env)
	flat, refusal := compiling(policyfiles.Parse("flat.yaml", []byte(text)))
	var want map[string]string
	if refusal == nil {
		want = meaning(flat)
	} else {
		t.Log(refusal)
	}
	for form, files := range map[string]*policyfiles.Files{"split": files, "stored": policyfiles.Parse("stored", policyfiles.Text(files))} {
		split, err := compiling(files)
		if (err == nil) != (refusal == nil) {
			t.Fatalf("flat: %v\n%s: %v", refusal, form, err)
		}
		if err != nil {
			continue
		}
		if diff := cmp.Diff(want, meaning(split)); diff != "" {
			t.Fatalf("(-flat +%s):\n%s", form, diff)
		}
		plan := apply.NewPlan("shop", "D")
		plan.Add(apply.Diff(flat, split)...)
		plan.Add(apply.UserDiff(flat, split)...)
		var mark []string
		if env != "" {
			mark = []string{"Plan for policy shop in D:", "~ policy shop", "    + environment prod", "In all: changes 1 policy setting."}
		}
		if diff := cmp.Diff(mark, plan.Lines()); diff != "" {
			t.Fatalf("the plan from flat to %s (-want +got):\n%s", form, diff)
		}
	}
	return refusal == nil
}

func writeFiles(dir string, texts map[string]string) {
	for name, text := range texts {
		path := filepath.Join(dir, name)
		must.OK(os.MkdirAll(filepath.Dir(path), 0o700))
		must.OK(os.WriteFile(path, []byte(text), 0o600))
	}
}

func compiling(files *policyfiles.Files) (*contract.Contract, error) {
	c, err := matrix.LoadPolicy(files)
	if err != nil {
		return nil, err
	}
	return c, apply.Compiles(c)
}

// meaning returns what servers and users get from a policy, as JSON by name.
func meaning(c *contract.Contract) map[string]string {
	all := map[string]string{}
	note := func(name string, values ...any) { all[name] = string(must.Get(json.Marshal(values))) }
	topology := c.Topologies[0]
	note("accounts", topology.Accounts)
	for account, limits := range topology.Limits {
		for key, limit := range limits {
			note("limit "+account+" "+key, limit.Value)
		}
	}
	for name, p := range c.Profiles {
		note("profile "+name, p.Home, p.Lifetime, p.Subs, p.MaxPayload, p.SourceNetworks, p.ConnTypes, p.Tags, apply.ProfileDigest(c, name))
		for _, account := range compile.Accounts(c, topology, p) {
			for _, sample := range compile.Samples(c, p, c.Name, 2) {
				scope := must.Get(compile.NewScope(c, topology, p, sample.Input))
				note("sample "+name+" "+account+" "+sample.Name, must.Get(compile.Compile(scope, account)).JWT())
			}
			template, err := compile.NewTemplate(c, topology, p, compile.Input{Values: object{"space": c.Name}}, account)
			if err == nil { // otherwise its users get full credentials
				note("template "+name+" "+account, template.Scope("key", name, "", p))
			}
		}
	}
	for _, u := range c.Users {
		p := c.Profiles[u.Profile]
		permissions, inbox, err := apply.Grants(c, p, topology.Account(p.Name, p.Home), u.Values, "")
		must.OK(err)
		note("user "+u.Name, permissions, inbox)
	}
	for _, test := range c.Tests {
		note("test "+test.User+" "+test.Op+" "+test.Target, test.Can, test.Values)
	}
	space := must.Get(resources.Declare(c, topology, c.Name, 1))
	for _, s := range space.Streams {
		note("stream "+s.Name, s.Account, s.Config)
	}
	for _, d := range space.Durables {
		note("consumer "+d.Stream+"/"+d.Name, d.Account, d.Config)
	}
	return all
}

// The lines of a set come after a profile's own. That must not count as other access.
func TestRowMovedIntoASet(t *testing.T) {
	load := func(keys string) *contract.Contract {
		return must.Get(matrix.ParsePolicy("policy.yaml", []byte("{policy: shop, "+keys+"}")))
	}
	flat := load("profiles: {p: {rows: [{publish: a}, {publish: b}]}}")
	split := load("profiles: {p: {sets: s, rows: {publish: b}}}, sets: {s: {rows: {publish: a}}}")
	if !apply.Within(flat, split, "p") {
		t.Error("the profile seems to lose access")
	}
	if apply.ProfileDigest(flat, "p") != apply.ProfileDigest(split, "p") {
		t.Error("a callout seems to serve another version of the profile")
	}
}
