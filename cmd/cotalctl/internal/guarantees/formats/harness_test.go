//go:build integration && unix

// Package formats tests guarantee 8: "clean" covers every file that was named, as its server would read it.
//
// Each input format is a path, with its samples in testdata. A sample is written in two ways: narrow, in which the user intern reads only
// the news, and wide, in which it also reads the payroll. Where nats-server reads the format, it confirms that. Start in clean_test.go.
package formats

import (
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// The two ways to write a sample.
const (
	narrow = false
	wide   = true
)

// format is what a path implements.
type format interface {
	// functions returns the functions that the templates of one sample may call.
	functions() template.FuncMap
	// ask runs the command that reads the format.
	ask(stdin string, paths ...string) answer
}

// served is a format that a real server can take.
type served interface {
	// leaks reports whether intern gets the payroll. The error is the server's refusal.
	leaks(paths []string) (bool, error)
}

// input describes a path.
type input struct {
	name    string
	archive string // its samples, in testdata
	readers string // the functions of package inventory that it stands for
	open    func(*testing.T) format
	// In a folder, a file that may belong to another program is only listed as skipped. These say how a damaged file shows that it is ours.
	knownByName, knownByText, knownIfEmpty bool
}

var inputs = []input{
	{name: "conf", archive: "conf", readers: "readConf", open: openConf, knownByName: true, knownByText: true},
	{name: "Helm", archive: "helm", readers: "readYAML readValues", open: openText},
	{name: "release", archive: "release", readers: "readRelease readListed", open: openText},
	{name: "Compose", archive: "compose", readers: "readCompose", open: openText},
	{name: "manifest", archive: "manifest", readers: "readConfigMap readPod", open: openText, knownByText: true},
	{name: "nsc", archive: "nsc", readers: "readStoreFile", open: openSigned, knownByName: true, knownByText: true},
	{name: "JWT", archive: "jwt", readers: "readJWT", open: openSigned, knownByName: true, knownByText: true},
	{name: "creds", archive: "creds", readers: "readCreds", open: openSigned, knownByName: true, knownByText: true, knownIfEmpty: true},
	{name: "compiled", archive: "compiled", readers: "readCompiled", open: openText, knownByText: true},
	{name: "stream", archive: "stream", readers: "readStream", open: openStream, knownByText: true, knownIfEmpty: true},
	{name: "NACK", archive: "nack", readers: "readYAML", open: openResource},
}

// harness is a path, opened for one check.
type harness struct {
	input
	format
	t       *testing.T
	samples []sample
}

func allPaths() (all []guarantee.Path[*harness]) {
	for _, in := range inputs {
		open := func(t *testing.T) *harness {
			return &harness{input: in, format: in.open(t), t: t, samples: readSamples(in.archive)}
		}
		all = append(all, guarantee.Path[*harness]{Name: in.name, Open: open})
	}
	return all
}

func TestMain(m *testing.M) {
	// The samples of containers leave this variable unset. The audit must not take it from its own environment, as it does for a conf.
	must.OK(os.Setenv("STAFF_USERS", `[{user: intern, password: pw, permissions: {publish: news, subscribe: news}}]`))
	rig.Main(m)
}

func TestClean(t *testing.T) {
	debug.SetGCPercent(400) // so many commands leave much garbage on a small heap
	clean.Run(t, allPaths())
}

func TestPage(t *testing.T) { guarantee.CheckPage(t, "Formats", allPaths(), clean) }

// The readers are not exported, so this test finds them in the source: in the table of formats, and among the calls for the kinds of YAML.
func TestEachFormatHasPath(t *testing.T) {
	var covered, readers []string
	for _, in := range inputs {
		covered = append(covered, strings.Fields(in.readers)...)
	}
	for name, pattern := range map[string]string{"formats.go": `\bread:\s+(\w+)`, "format_yaml.go": `\bd\.(read\w+)\(`} {
		text := rig.ReadText(t, rig.Repo("internal/core/audit/inventory/"+name))
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			readers = append(readers, match[1])
		}
	}
	for _, reader := range readers {
		if !slices.Contains(covered, reader) {
			t.Errorf("the format of %s has no path: add it to inputs", reader)
		}
	}
	for _, reader := range covered {
		if !slices.Contains(readers, reader) {
			t.Errorf("a path names the reader %s, which was not found", reader)
		}
	}
}
