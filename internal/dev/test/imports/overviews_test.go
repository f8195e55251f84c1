//go:build integration

package imports_test

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// overviews are the folders whose package comment says which of the packages below them a reader needs.
var overviews = []string{"broker", "cotal", "wire"}

// packageName matches a path such as wire/ep. One that ends in /... is a group: that folder and all packages below it.
var packageName = regexp.MustCompile(`\b(` + strings.Join(overviews, "|") + `)(/\w+)+(/\.\.\.)?`)

func TestOverviewsNameEveryPublicPackage(t *testing.T) {
	pkgs := list(t)
	var public []string
	for _, p := range own(t, pkgs) {
		if !slices.Contains(strings.Split(p.short(), "/"), "internal") {
			public = append(public, p.short())
		}
	}
	for _, folder := range overviews {
		path := filepath.Join(root(t), folder, "doc.go")
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, fault := range overviewFaults(folder, file.Doc.Text(), public) {
			t.Errorf("the package comment in %s/doc.go %s", folder, fault)
		}
	}
}

// overviewFaults returns the names in a folder's comment that match no public package, and the packages below the folder that it omits.
func overviewFaults(folder, comment string, public []string) (faults []string) {
	names := packageName.FindAllString(comment, -1)
	for _, name := range names {
		if !slices.ContainsFunc(public, func(path string) bool { return standsFor(name, path) }) {
			faults = append(faults, "names "+name+", which is no public package")
		}
	}
	for _, path := range public {
		named := slices.ContainsFunc(names, func(name string) bool { return standsFor(name, path) })
		if !named && strings.HasPrefix(path, folder+"/") {
			faults = append(faults, "does not name "+path)
		}
	}
	return faults
}

func standsFor(name, path string) bool {
	group, isGroup := strings.CutSuffix(name, "/...")
	return name == path || isGroup && within(path, group)
}

func TestOverviewFaults(t *testing.T) {
	public := []string{"cotal/rail", "wire", "wire/aep", "wire/aep/check", "wire/ep"}
	for comment, want := range map[string][]string{
		"Use wire/ep, wire/aep or wire/aep/check.":  nil,
		"Use wire/ep, wire/aep/... or cotal/rail.":  nil,
		"Use wire/ep or wire/aep.":                  {"does not name wire/aep/check"},
		"Use wire/ep, wire/aep/... or cotal/gone.":  {"names cotal/gone, which is no public package"},
		"Use wire/e/... or wire/aep/... if in need": {"names wire/e/..., which is no public package", "does not name wire/ep"},
	} {
		if diff := cmp.Diff(want, overviewFaults("wire", comment, public)); diff != "" {
			t.Errorf("%q (-want +got):\n%s", comment, diff)
		}
	}
}
