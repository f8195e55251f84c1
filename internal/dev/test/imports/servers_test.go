//go:build integration

package imports_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// Other packages cannot fill a Space, so TestOneSpaceConstructor reads only its own.
func TestOneSpaceConstructor(t *testing.T) {
	t.Parallel()
	isSpace := func(e ast.Expr) bool { return e != nil && strings.TrimLeft(types.ExprString(e), "[]*") == "Space" }
	var built []string
	for _, file := range must.Get(filepath.Glob(filepath.Join(root(t), "internal/core/space/*.go"))) {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for n := range ast.Preorder(must.Get(parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution))) {
			switch n := n.(type) {
			case *ast.CompositeLit:
				if isSpace(n.Type) {
					built = append(built, filepath.Base(file))
				}
			case *ast.CallExpr:
				if types.ExprString(n.Fun) == "new" && isSpace(n.Args[0]) {
					built = append(built, filepath.Base(file))
				}
			}
		}
	}
	if diff := cmp.Diff([]string{"open.go"}, built); diff != "" {
		t.Errorf("places that build a Space; use Open (-want +got):\n%s", diff)
	}
}

// TestTypesOfASpaceAreSmall limits the methods of each type in the packages that work on a space. Those of embedded types count too.
func TestTypesOfASpaceAreSmall(t *testing.T) {
	t.Parallel()
	const mostMethods = 60
	own := map[string]int{}
	embedded := map[string][]string{}
	for _, dir := range strings.Fields("accounts apply/spacedir condition keydir minted minting record revoke rotate servicehandle space transfer") {
		name := func(e ast.Expr) string {
			text := strings.TrimPrefix(types.ExprString(e), "*")
			if strings.Contains(text, ".") {
				return text
			}
			return path.Base(dir) + "." + text
		}
		for _, file := range must.Get(filepath.Glob(filepath.Join(root(t), "internal/core", dir, "*.go"))) {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			for n := range ast.Preorder(must.Get(parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution))) {
				if f, is := n.(*ast.FuncDecl); is && f.Recv != nil {
					own[name(f.Recv.List[0].Type)]++
				}
				if spec, is := n.(*ast.TypeSpec); is {
					embedded[name(spec.Name)] = slice.Map(embeddedIn(spec), name)
				}
			}
		}
	}
	var methods func(string) int
	methods = func(name string) int {
		n := own[name]
		for _, inner := range embedded[name] {
			n += methods(inner)
		}
		return n
	}
	large := slice.Filter(sorted.Keys(embedded), func(name string) bool { return methods(name) > mostMethods })
	if diff := cmp.Diff([]string{"keydir.Dir"}, large); diff != "" { // that type is released
		t.Errorf("types with more than %d methods (-want +got):\n%s", mostMethods, diff)
	}
	t.Logf("Space has %d methods, Servers %d and importer %d", methods("space.Space"), methods("space.Servers"), methods("transfer.importer"))
}

func embeddedIn(spec *ast.TypeSpec) (all []ast.Expr) {
	if s, is := spec.Type.(*ast.StructType); is {
		for _, field := range s.Fields.List {
			if field.Names == nil {
				all = append(all, field.Type)
			}
		}
	}
	return all
}

var (
	pingText     = regexp.MustCompile(`\$SYS\.REQ\..*PING`)
	pingConstant = regexp.MustCompile(`^(Ping|(All|Own)Connections|SubjectHealth)$`)
	publishCall  = regexp.MustCompile(`^(Publish|Request)(Msg|Request)?(WithContext)?$`)
)

func (f function) namesPing() bool {
	isConstant := func(name string) bool { return pingConstant.MatchString(name) && !slices.Contains(f.calls, name) }
	return slices.ContainsFunc(f.texts, pingText.MatchString) || slices.ContainsFunc(f.uses, isConstant)
}

// mayPublish says what a function publishes itself, although its package names a request to all servers.
var mayPublish = map[string]string{
	"internal/nats/sysapi.Send":             "every request to all servers",
	"internal/nats/sysapi.SendPlain":        "the same, where no leaf node connection exists",
	"broker/evict.kick":                     "KICK, to one server",
	"doctor.arm":                            "a scheduled message",
	"doctor.askAccount":                     "a JetStream request",
	"doctor.request":                        "a JetStream request",
	"doctor.streamNames":                    "a JetStream request",
	"internal/tool/explain/evidence.askAPI": "a JetStream request",
}

// TestOneFanOut holds that only sysapi sends a request to all servers. Without its compression, an answer can close a leaf node connection.
func TestOneFanOut(t *testing.T) {
	t.Parallel()
	var got []string
	for dir, functions := range slice.Group(productFunctions(t), func(f function) string { return path.Dir(f.file) }) {
		if !slices.ContainsFunc(functions, function.namesPing) {
			continue
		}
		for _, f := range functions {
			if !slices.ContainsFunc(f.calls, publishCall.MatchString) {
				continue
			}
			got = append(got, dir+"."+f.name)
			if f.namesPing() {
				t.Errorf("%s: %s names a request to all servers, and publishes: use sysapi", f.file, f.name)
			}
		}
	}
	if diff := cmp.Diff(sorted.Keys(mayPublish), sorted.Set(got)); diff != "" {
		t.Errorf("functions that publish; use sysapi, or say in mayPublish what else they send (-want +got):\n%s", diff)
	}
}
