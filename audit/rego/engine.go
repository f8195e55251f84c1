package rego

import (
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
	oparego "github.com/open-policy-agent/opa/v1/rego"
	"github.com/open-policy-agent/opa/v1/storage"
	"github.com/open-policy-agent/opa/v1/storage/inmem"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Builtin is accepted by --rules in place of a directory, for compatibility. It adds no rules.
const Builtin = "builtin"

// Config selects the rules to load.
type Config struct {
	Shipped bool     // adds no rules; if set, an engine without rules is not an error
	Dirs    []string // directories of rules

	Contract *contract.Contract // adds the rules that it carries; may be nil
}

// Engine holds compiled rules. It is an [audit.Ruler] for one audit at a time.
type Engine struct {
	ctx   context.Context // the context given to New; it cancels long rules, since Judge takes no context
	rules []*rule
}

// rule is a Rego package that defines findings.
type rule struct {
	audit.PolicyRule
	query oparego.PreparedEvalQuery
}

// New reads and compiles rules. It returns their errors as [problem.Problems], each with its position.
func New(ctx context.Context, cfg Config) (*Engine, error) {
	s, err := load(cfg, false)
	if err != nil {
		return nil, err
	}
	store := inmem.NewFromObject(s.data)
	compiler, err := s.compile(ctx, store)
	if err != nil {
		return nil, err
	}
	e := &Engine{ctx: ctx}
	described, probs := s.describe()
	for _, d := range described {
		query, err := prepare(ctx, compiler, store, d.path)
		if err != nil {
			probs = append(probs, problemsOf(err)...)
			continue
		}
		d.Compares = compares(compiler, d.path)
		e.rules = append(e.rules, &rule{d.PolicyRule, query})
	}
	expected := !cfg.Shipped && (cfg.Contract == nil || len(cfg.Dirs) > 0)
	if expected && len(probs) == 0 && !slices.ContainsFunc(e.rules, func(r *rule) bool { return s.named[r.Pos.File] }) {
		probs = append(probs, &problem.Problem{What: "the rules have no package with findings"})
	}
	return e, probs.Err()
}

// compile compiles the modules in strict mode against the input's schema, so that a misspelt path is an error instead of undefined.
func (s *source) compile(ctx context.Context, store storage.Store) (*ast.Compiler, error) {
	c, err := newCompiler()
	if err != nil {
		return nil, err
	}
	txn, err := store.NewTransaction(ctx)
	if err != nil {
		return nil, err
	}
	defer store.Abort(ctx, txn)
	c = c.WithPathConflictsCheck(storage.NonEmpty(ctx, store, txn))
	if c.Compile(s.modules); c.Failed() {
		return nil, problemsOf(c.Errors).Err()
	}
	return c, builtinRuleRefs(c).Err()
}

// builtinRuleRefs reports references to data.audit.rules, which does not exist. OPA would treat such a reference as undefined, and the
// rule would silently find nothing.
func builtinRuleRefs(c *ast.Compiler) (probs problem.Problems) {
	root := ast.MustParseRef("data.audit.rules")
	for _, m := range sorted.Values(c.Modules) {
		for _, r := range m.Rules {
			ast.WalkRefs(r, func(ref ast.Ref) bool {
				if ref.HasPrefix(root) {
					probs = append(probs, &problem.Problem{Pos: posOf(r.Location), What: "data.audit.rules does not exist",
						Hint: "the built-in checks always run; write your own rule with data.audit.lib"})
				}
				return false
			})
		}
	}
	return probs
}

func newCompiler() (*ast.Compiler, error) {
	var schema any
	if err := json.Unmarshal(inputSchema, &schema); err != nil {
		return nil, fmt.Errorf("input schema: %w", err)
	}
	types := ast.NewSchemaSet()
	types.Put(ast.SchemaRootRef, schema)
	return ast.NewCompiler().WithCapabilities(capabilities()).WithSchemas(types).WithStrict(true).WithDefaultRegoVersion(ast.RegoV1), nil
}

func prepare(ctx context.Context, c *ast.Compiler, store storage.Store, path ast.Ref) (oparego.PreparedEvalQuery, error) {
	options := []func(*oparego.Rego){
		oparego.Compiler(c), oparego.Store(store), oparego.StrictBuiltinErrors(true), oparego.Capabilities(capabilities()),
		oparego.ParsedQuery(ast.NewBody(ast.NewExpr(ast.NewTerm(path)))),
	}
	for _, b := range builtins() {
		options = append(options, b.option())
	}
	return oparego.New(options...).PrepareForEval(ctx)
}

// Rules lists the rules, by code.
func (e *Engine) Rules() []audit.PolicyRule {
	out := make([]audit.PolicyRule, len(e.rules))
	for i, r := range e.rules {
		out[i] = r.PolicyRule
	}
	return out
}

// Judge runs every rule on the input.
func (e *Engine) Judge(in *audit.Input) ([]audit.RuleFinding, error) {
	doc := document(in)
	var out []audit.RuleFinding
	var probs problem.Problems
	for _, r := range e.rules {
		found, err := r.judge(e.ctx, doc)
		if err != nil {
			probs = append(probs, problemsOf(err)...)
			continue
		}
		out = append(out, found...)
	}
	return out, probs.Err()
}

func (r *rule) judge(ctx context.Context, doc ast.Value) ([]audit.RuleFinding, error) {
	set, err := r.query.Eval(ctx, oparego.EvalParsedInput(doc))
	if err != nil {
		return nil, err
	}
	if len(set) == 0 {
		return nil, problem.Problems{r.problem("findings is undefined; it must be a set, which is empty if there are no findings")}
	}
	list, ok := set[0].Expressions[0].Value.([]any)
	if !ok {
		return nil, problem.Problems{r.problem(fmt.Sprintf("findings must be a set, not %T", set[0].Expressions[0].Value))}
	}
	var out []audit.RuleFinding
	var probs problem.Problems
	for _, v := range list {
		f, err := r.finding(v)
		if err != nil {
			probs = append(probs, r.problem("finding: "+err.Error()))
			continue
		}
		out = append(out, f)
	}
	return out, probs.Err()
}

func (r *rule) problem(what string) *problem.Problem {
	return &problem.Problem{Pos: r.Pos, What: "rule " + r.Code + ": " + what}
}

// document returns the input for OPA. Converting it takes longer than most rules, so OPA converts each part when a rule first reads it.
func document(in *audit.Input) ast.Value {
	doc := jsonFields(*in)
	if in.Contract != nil {
		doc["contract"] = jsonFields(*in.Contract)
	}
	return ast.LazyObject(doc)
}

// jsonFields returns the fields of a struct by their names in JSON.
func jsonFields(of any) map[string]any {
	fields := map[string]any{}
	for field, value := range reflect.ValueOf(of).Fields() {
		fields[field.Tag.Get("json")] = value.Interface()
	}
	return fields
}
