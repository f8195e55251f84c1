package rego

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/matrix"
)

func page(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/rego.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The Rego page lists every builtin.
func TestPageNamesEverything(t *testing.T) {
	text := page(t)
	for _, b := range builtins() {
		if !strings.Contains(text, "\n| `"+b.name+"(") {
			t.Errorf("the page has no row of %s", b.name)
		}
	}
}

// The input document matches its JSON schema in every key, with and without a contract.
func TestInputSchema(t *testing.T) {
	var doc any
	if err := json.Unmarshal(InputSchema(), &doc); err != nil {
		t.Fatal(err)
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("input.json", doc); err != nil {
		t.Fatal(err)
	}
	schema, err := c.Compile("input.json")
	if err != nil {
		t.Fatal(err)
	}
	contract, err := matrix.Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	for name, run := range map[string]func(audit.Config) error{
		"contract": func(cfg audit.Config) error { cfg.Contract = contract; _, err := audit.Contract(cfg); return err },
		"set":      func(cfg audit.Config) error { _, err := audit.Bytes(cfg, "set.json", set()); return err },
	} {
		var gathered audit.Collector
		if err := run(audit.Config{Rules: &gathered}); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := gathered.WriteJSON(&out); err != nil {
			t.Fatal(err)
		}
		value, err := jsonschema.UnmarshalJSON(strings.NewReader(out.String()))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := schema.Validate(value); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if len(value.(map[string]any)["principals"].([]any)) == 0 {
			t.Errorf("%s: no principals", name)
		}
	}
}

// docs/files.md states the same limit as the code.
func TestFileLimit(t *testing.T) {
	text, err := os.ReadFile("../../docs/files.md")
	if err != nil {
		t.Fatal(err)
	}
	if row := fmt.Sprintf("| rules in Rego, and their data | %d MiB |", maxRuleFile>>20); !strings.Contains(string(text), row) {
		t.Errorf("docs/files.md has no row %q", row)
	}
}
