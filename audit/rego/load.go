package rego

import (
	_ "embed"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/util"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	files "github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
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
	tests   bool              // test files are read too
	added   map[string]string // the first file with each name and text
	named   map[string]bool   // the files that are in a directory of Config.Dirs
}

// load reads the library, the rules of the contract and the directories.
func load(cfg Config, tests bool) (*source, error) {
	s := &source{modules: map[string]*ast.Module{}, data: map[string]any{}, added: map[string]string{}, named: map[string]bool{}, tests: tests}
	s.parse(libraryFile, library)
	if c := cfg.Contract; c != nil {
		for _, file := range sorted.Keys(c.Rules) {
			s.add(file, []byte(c.Rules[file]), path.Base(path.Dir(file)) == contract.RulesDir)
		}
	}
	for _, dir := range cfg.Dirs {
		s.loadDir(dir)
	}
	return s, s.probs.Err()
}

// add parses a file of rules or data. top is true if it is directly in the directory of the rules.
func (s *source) add(file string, text []byte, top bool) {
	key := contentKey(file, text)
	if s.added[key] != "" || contract.IsRuleTest(file) && !s.tests { // a directory may be named twice, or be the contract's own
		return
	}
	s.added[key] = file
	text, err := files.Text(file, text)
	switch {
	case err != nil:
		s.unreadable(file, err)
	case isRego(file):
		s.parse(file, text)
	case top:
		s.addData(file, text)
	default:
		s.fail(problem.Pos{File: file, Line: 1, Col: 1}, "data below the directory of the rules is not read",
			"put it into one data.json or data.yaml beside the rules")
	}
}

func contentKey(file string, text []byte) string { return filepath.Base(file) + "\x00" + string(text) }

func isRego(file string) bool { return strings.EqualFold(filepath.Ext(file), ".rego") }

// loadDir reads the .rego files in and below dir, and its data.json or data.yaml.
func (s *source) loadDir(dir string) {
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
		case contract.IsRuleFile(e.Name()):
			if isRego(file) && !contract.IsRuleTest(file) {
				rules++
			}
			if text, err := files.ReadFileUpTo(file, maxRuleFile); err != nil {
				s.unreadable(file, err)
			} else {
				s.add(file, text, filepath.Dir(file) == filepath.Clean(dir))
				s.named[s.added[contentKey(file, text)]] = true
			}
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
	s.modules[file] = m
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
