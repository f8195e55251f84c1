package diff

import (
	"path"
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// Version is a contract with the text of its files, which may be gone when it is compared.
type Version struct {
	*contract.Contract
	dir   string              // as positions begin
	lines map[string][]string // by the file of a position
}

// NewVersion reads the files of a contract that was loaded from a directory or an embedded name.
func NewVersion(c *contract.Contract, from string) *Version {
	v := &Version{Contract: c, dir: filepath.ToSlash(from), lines: map[string][]string{}}
	texts, _ := matrix.Files(from) // without a text, a change gets the first line of its declaration
	for name, text := range texts {
		v.lines[path.Join(v.dir, name)] = strings.Split(string(text), "\n")
	}
	return v
}

// header returns the position of the whole of contract.yaml.
func (v *Version) header() problem.Pos { return problem.Pos{File: path.Join(v.dir, "contract.yaml")} }

// ruleFiles returns the keys of Rules by names that do not depend on the contract's directory.
func (v *Version) ruleFiles() map[string]string {
	named := map[string]string{}
	for file := range v.Rules {
		name, own := strings.CutPrefix(file, path.Join(v.dir, contract.RulesDir)+"/")
		if own && v.Base == nil {
			name = path.Join(contract.RulesDir, name)
		} else if !own && v.Base != nil {
			name = strings.TrimPrefix(file, v.Base.Name+"/")
		}
		named[name] = file
	}
	return named
}

// block returns the lines of the declaration at a position, or of the whole file if the position has no line.
func (v *Version) block(at problem.Pos) []string {
	lines := v.lines[at.File]
	if at.Line == 0 {
		return lines
	}
	lines = lines[min(len(lines), at.Line-1):]
	for i, line := range lines {
		text := strings.TrimSpace(line)
		if i > 0 && text != "" && text[0] != '#' && indent(line) <= indent(lines[0]) {
			return lines[:i]
		}
	}
	return lines
}

func indent(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// edited returns the first line of a declaration that the other version lacks, preferring one with a word. Without such a line, it returns
// the declaration's first.
func edited(in *Version, at problem.Pos, other *Version, otherAt problem.Pos, word string) problem.Pos {
	if at.File == "" {
		return problem.Pos{}
	}
	kept := map[string]int{}
	for _, line := range other.block(otherAt) {
		kept[strings.TrimSpace(line)]++
	}
	found := -1
	for i, line := range in.block(at) {
		line = strings.TrimSpace(line)
		kept[line]--
		if kept[line] >= 0 || line == "" || line[0] == '#' {
			continue
		}
		if strings.Contains(line, word) {
			found = i
			break
		}
		if found < 0 {
			found = i
		}
	}
	return problem.Pos{File: at.File, Line: max(at.Line, 1) + max(found, 0), Col: 1}
}
