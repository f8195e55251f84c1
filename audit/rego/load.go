package rego

import (
	_ "embed"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/util"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	files "github.com/cotalctl/cotalctl/internal/base/source"
)

// library is data.audit.lib, which every rule may import.
//
//go:embed lib.rego
var library []byte

//go:embed input.schema.json
var inputSchema []byte

// InputSchema returns the JSON schema of the rules' input.
func InputSchema() []byte { return slices.Clone(inputSchema) }

const (
	testSuffix = "_test.rego"
	// libraryFile names the library in positions.
	libraryFile = "builtin/lib.rego"
	// reservedRoot is the package of the library. Users' rules and data must stay outside it.
	reservedRoot = "audit"
	// maxRuleFile bounds a file of rules or data.
	maxRuleFile = 16 << 20
)

// source holds the parsed modules and their data.
type source struct {
	modules map[string]*ast.Module
	data    map[string]any
	probs   problem.Problems
}

// load reads the library and the directories.
func load(dirs []string, tests bool) (*source, error) {
	s := &source{modules: map[string]*ast.Module{}, data: map[string]any{}}
	s.parse(libraryFile, library)
	for _, dir := range dirs {
		s.loadDir(dir, tests)
	}
	return s, s.probs.Err()
}

// loadDir reads the .rego files in and below dir, and its data.json or data.yaml. It skips test files unless tests is set.
func (s *source) loadDir(dir string, tests bool) {
	rules := 0
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real // WalkDir does not follow a symlink at its root
	}
	err := filepath.WalkDir(dir, func(file string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			s.unreadable(file, err)
		case files.Junk(e.Name()) && e.IsDir():
			return filepath.SkipDir
		case files.Junk(e.Name()):
		case e.IsDir():
		case linksDirectory(file, e):
			s.fail(problem.Pos{File: file, Line: 1, Col: 1}, "a linked directory below the directory of the rules is not read", "name it with --rules too")
		case strings.HasSuffix(strings.ToLower(e.Name()), testSuffix):
			if tests {
				s.read(file, s.parse)
			}
		case strings.EqualFold(filepath.Ext(file), ".rego"):
			rules++
			s.read(file, s.parse)
		case slices.Contains([]string{"data.json", "data.yaml", "data.yml"}, e.Name()):
			if filepath.Dir(file) != filepath.Clean(dir) {
				s.fail(problem.Pos{File: file, Line: 1, Col: 1}, "data below the directory of the rules is not read",
					"put it into one data.json or data.yaml beside the rules")
				return nil
			}
			s.read(file, s.addData)
		}
		return nil
	})
	if err != nil {
		s.unreadable(dir, err)
	} else if rules == 0 && len(s.probs) == 0 {
		s.probs = append(s.probs, &problem.Problem{What: "the rules directory " + dir + " has no .rego file", Hint: "name a directory that holds rules"})
	}
}

func linksDirectory(file string, e fs.DirEntry) bool {
	if e.Type()&fs.ModeSymlink == 0 {
		return false
	}
	info, err := os.Stat(file)
	return err == nil && info.IsDir()
}

func (s *source) read(file string, use func(file string, text []byte)) {
	data, err := files.ReadFileUpTo(file, maxRuleFile)
	if err == nil {
		data, err = files.Text(file, data)
	}
	if err != nil {
		s.unreadable(file, err)
		return
	}
	use(file, data)
}

func (s *source) unreadable(file string, err error) {
	var fault *problem.Problem
	var at *fs.PathError
	switch {
	case errors.As(err, &fault):
		s.probs = append(s.probs, fault)
		return
	case errors.As(err, &at):
		err = at.Err
	}
	s.probs = append(s.probs, &problem.Problem{What: file + ": cannot be read: " + err.Error()})
}

func (s *source) parse(file string, text []byte) {
	m, err := ast.ParseModuleWithOpts(file, string(text),
		ast.ParserOptions{RegoVersion: ast.RegoV1, ProcessAnnotation: true, Capabilities: capabilities()})
	if err != nil {
		s.probs = append(s.probs, problemsOf(err)...)
		return
	}
	if m == nil {
		s.fail(problem.Pos{File: file, Line: 1, Col: 1}, "the file has no package", "")
		return
	}
	if root := packageName(m); file != libraryFile && (root == reservedRoot || strings.HasPrefix(root, reservedRoot+".")) {
		s.fail(posOf(m.Package.Location), "package "+root+": "+reservedRoot+" is reserved for cotalctl", "name another package")
		return
	}
	if s.modules[file] == nil { // a directory named twice is read once
		s.modules[file] = m
	}
}

func (s *source) addData(file string, text []byte) {
	var doc map[string]any
	if err := util.Unmarshal(text, &doc); err != nil {
		s.fail(problem.Pos{File: file, Line: 1, Col: 1}, "data: "+err.Error(), "")
		return
	}
	for _, key := range sorted.Keys(doc) {
		if _, twice := s.data[key]; twice || key == reservedRoot {
			s.fail(problem.Pos{File: file, Line: 1, Col: 1}, "data: the key "+key+" is taken", "")
			continue
		}
		s.data[key] = doc[key]
	}
}

func (s *source) fail(pos problem.Pos, what, hint string) {
	s.probs = append(s.probs, &problem.Problem{Pos: pos, What: what, Hint: hint})
}

// packageName returns a module's package path without the "data." prefix.
func packageName(m *ast.Module) string {
	return strings.TrimPrefix(m.Package.Path.String(), "data.")
}

func posOf(l *ast.Location) problem.Pos {
	if l == nil {
		return problem.Pos{}
	}
	return problem.Pos{File: l.File, Line: l.Row, Col: l.Col}
}
