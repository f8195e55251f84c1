package root_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// passageKind says how much of a passage is known to be a command.
type passageKind int

const (
	inProse passageKind = iota // the sentence may go on after the command
	inCode                     // every word belongs to the command, but arguments may be left out
	inShell                    // the whole command
)

// passage is a text that may contain commands.
type passage struct {
	at, text string
	kind     passageKind
}

// unknownText stands for the part of a string that is only known at run time.
const unknownText = "…"

var (
	formatVerb  = regexp.MustCompile(`%[-+#\d.*\[\]]*[a-zA-Z]|\{\{.*?\}\}`)
	tagEntry    = regexp.MustCompile(`(\w+):("(?:[^"\\]|\\.)*")`)
	inlineCode  = regexp.MustCompile("(``.*?``|`[^`]*`)(?: with(?:out)? `(--[^`]*)`)?")
	textFormats = []string{".html", ".js", ".json", ".rego", ".service", ".sh", ".tmpl", ".txt", ".yaml", ".yml"}
)

// productPassages returns the strings of the program, and the text of the data files and examples.
func productPassages(repo fs.FS) []passage {
	var found []passage
	code := goStrings{positions: token.NewFileSet(), files: map[string]*ast.File{}, constants: map[string]ast.Expr{}}
	must.OK(fs.WalkDir(repo, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (entry.Name()[0] == '.' || slices.Contains(notPrinted, entry.Name())):
			return fs.SkipDir
		case path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go"):
			code.add(name, must.Get(fs.ReadFile(repo, name)))
		case slices.Contains(textFormats, path.Ext(name)) || path.Dir(name) == "docs/hooks":
			found = append(found, textPassages(name, string(must.Get(fs.ReadFile(repo, name))))...)
		}
		return nil
	}))
	return append(found, code.passages()...)
}

// notPrinted are the folders that hold nothing which the product prints.
var notPrinted = []string{"bin", "conformance", "dev", "interop", "node_modules", "rig", "testdata"}

// textPassages returns the values and comments of a YAML file, or the lines of any other file.
func textPassages(name, text string) []passage {
	if !strings.Contains(text, "cotalctl ") && !strings.Contains(text, " --") {
		return nil
	}
	var root yaml.Node
	if path.Ext(name) == ".yaml" {
		must.OK(yaml.Unmarshal([]byte(text), &root))
		return yamlPassages(name, &root)
	}
	return linePassages(name, 1, formatVerb.ReplaceAllString(text, unknownText))
}

func yamlPassages(name string, node *yaml.Node) []passage {
	text := strings.Join([]string{node.HeadComment, node.Value, node.LineComment, node.FootComment}, "\n")
	found := []passage{{fmt.Sprint(name, ":", node.Line), text, inProse}}
	for _, child := range node.Content {
		found = append(found, yamlPassages(name, child)...)
	}
	return found
}

func linePassages(name string, first int, text string) (found []passage) {
	for i, line := range strings.Split(text, "\n") {
		found = append(found, passage{fmt.Sprint(name, ":", first+i), line, inProse})
	}
	return found
}

// passages returns the commands of the page with their comments and output, its other blocks, and its inline code. Inline code that begins
// with one of the commands is read as if cotalctl stood before it.
func (p *manualPage) passages(commands []string) (found []passage) {
	for _, line := range p.lines {
		at := fmt.Sprint(p.name, ":", line.number)
		found = append(found, passage{at, line.text, inShell}, passage{at, line.output, inProse})
	}
	for _, block := range p.blocks {
		text := block.text
		if block.hasCommands() {
			text = regexp.MustCompile(`(?m)^[^#\n]*`).ReplaceAllString(text, "")
		}
		found = append(found, linePassages(p.name, block.number, text)...)
	}
	for _, m := range inlineCode.FindAllStringSubmatch(p.prose, -1) {
		text := strings.ReplaceAll(strings.Trim(m[1], "` "), `\|`, "|")
		first, rest, _ := strings.Cut(text, " ")
		kind := inCode
		switch {
		case slices.Contains(commands, first) && rest+m[2] != "":
			text = "cotalctl " + text
		case first != "cotalctl":
			kind = inProse
		case namedPlaceholder.MatchString(rest):
			kind = inShell
		}
		found = append(found, passage{p.name, strings.TrimSpace(text + " " + m[2]), kind})
	}
	return found
}

// goStrings finds the strings of Go files.
type goStrings struct {
	positions *token.FileSet
	files     map[string]*ast.File
	constants map[string]ast.Expr // by FOLDER.NAME
}

func (g goStrings) add(name string, source []byte) {
	file := must.Get(parser.ParseFile(g.positions, name, source, parser.SkipObjectResolution))
	g.files[name] = file
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok || group.Tok != token.CONST {
			continue
		}
		for _, spec := range group.Specs {
			constant := spec.(*ast.ValueSpec)
			for i, value := range constant.Values {
				g.constants[path.Dir(name)+"."+constant.Names[i].Name] = value
			}
		}
	}
}

func (g goStrings) passages() (found []passage) {
	add := func(node ast.Node, text string, kind passageKind) {
		at := g.positions.Position(node.Pos())
		found = append(found, passage{fmt.Sprint(at.Filename, ":", at.Line), text, kind})
	}
	read := map[ast.Node]bool{} // as part of a longer string, or as an example
	visit := func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.Field:
			if node.Tag != nil {
				read[node.Tag] = true
				add(node, tagText(must.Get(strconv.Unquote(node.Tag.Value))), inProse)
			}
		case *ast.CallExpr:
			if name, ok := node.Fun.(*ast.SelectorExpr); ok && strings.HasPrefix(name.Sel.Name, "Examples") {
				for _, example := range node.Args {
					add(example, withoutComments(g.fold(example, read)), inShell)
				}
			}
		case *ast.BasicLit, *ast.BinaryExpr:
			if !read[node] {
				add(node, g.fold(node.(ast.Expr), read), inProse)
			}
		}
		return true
	}
	for _, file := range g.files {
		ast.Inspect(file, visit)
	}
	return found
}

// tagText returns the values of a struct tag, one on a line, and the commands that [nextInHelp] makes of it.
func tagText(tag string) string {
	var lines []string
	for _, m := range tagEntry.FindAllStringSubmatch(tag, -1) {
		value := must.Get(strconv.Unquote(m[2]))
		if m[1] == "next" {
			value = "cotalctl " + strings.ReplaceAll(value, ",", "\ncotalctl ")
		}
		lines = append(lines, value)
	}
	return strings.Join(lines, "\n")
}

// fold returns the value of a string expression as far as the source tells it, and notes its parts in read.
func (g goStrings) fold(expr ast.Expr, read map[ast.Node]bool) string {
	read[expr] = true
	switch expr := expr.(type) {
	case *ast.BasicLit:
		if expr.Kind == token.STRING {
			return formatVerb.ReplaceAllString(must.Get(strconv.Unquote(expr.Value)), unknownText)
		}
	case *ast.ParenExpr:
		return g.fold(expr.X, read)
	case *ast.BinaryExpr:
		if expr.Op == token.ADD {
			return g.fold(expr.X, read) + g.fold(expr.Y, read)
		}
	case *ast.CallExpr:
		if name, ok := expr.Fun.(*ast.SelectorExpr); ok && name.Sel.Name == "Sprintf" {
			return g.fold(expr.Args[0], read)
		}
	case *ast.Ident, *ast.SelectorExpr:
		if value := g.constant(expr); value != nil {
			return g.fold(value, map[ast.Node]bool{})
		}
	}
	return unknownText
}

// constant returns the value of the package-level constant that NAME or PACKAGE.NAME refers to, or nil.
func (g goStrings) constant(expr ast.Expr) ast.Expr {
	file := g.positions.File(expr.Pos()).Name()
	if name, ok := expr.(*ast.Ident); ok {
		return g.constants[path.Dir(file)+"."+name.Name]
	}
	selector := expr.(*ast.SelectorExpr)
	for _, imported := range g.files[file].Imports {
		folder := strings.TrimPrefix(strings.Trim(imported.Path.Value, `"`), "github.com/cotalctl/cotalctl/")
		if name, ok := selector.X.(*ast.Ident); ok && name.Name == path.Base(folder) {
			return g.constants[folder+"."+selector.Sel.Name]
		}
	}
	return nil
}
