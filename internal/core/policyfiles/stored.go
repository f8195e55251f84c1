package policyfiles

import (
	"bytes"
	"encoding/json"
	"io"
	"os"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

const schema = "cotalctl/policy-files/v1"

// storedCopy has a whole policy in one file, so that a target replaces it in one step.
type storedCopy struct {
	Schema      string       `json:"schema"`
	Environment string       `json:"environment,omitempty"`
	Files       []storedFile `json:"files"`
}

type storedFile struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// Text returns what a target stores. For one file without include and environments, that is the file itself.
func Text(f *Files) []byte {
	if f.text != nil {
		return f.text
	}
	main := f.list[0]
	if !main.Root.Has(KeyInclude) && f.environment == "" {
		return main.Data
	}
	whole := storedCopy{Schema: schema, Environment: f.environment}
	for _, file := range f.list {
		whole.Files = append(whole.Files, storedFile{file.Name, string(Plain(file.Data))})
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	_ = encoder.Encode(whole) // it has only texts
	return out.Bytes()
}

// Plain returns a file as UTF-8 with LF, so that the checkouts of all systems give the same stored copy.
func Plain(data []byte) []byte {
	text, _ := source.Text("", data) // the parser reports a wrong encoding
	return bytes.ReplaceAll(bytes.ToValidUTF8(text, []byte("?")), []byte("\r\n"), []byte("\n"))
}

var storedHead = lazy.Regexp(`\A\{\s*"schema":\s*"cotalctl/policy-files/`)

// IsStored reports whether a result of [Text] is more than the main file.
func IsStored(data []byte) bool {
	return bytes.HasPrefix(data, []byte("{")) && storedHead().Match(data)
}

// StoredFor returns the environment in a result of [Text], or "".
func StoredFor(data []byte) string {
	var whole struct{ Environment string }
	if IsStored(data) {
		_ = json.Unmarshal(data, &whole) // loading reports a damaged copy
	}
	return whole.Environment
}

// IsStoredFile is [IsStored] for a path.
func IsStoredFile(path string) bool {
	if !isRegular(path) {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, 64)) // the caller reads it again
	return IsStored(head)
}

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

func unpack(label string, data []byte) *Files {
	var whole storedCopy
	err := json.Unmarshal(data, &whole)
	f := &Files{label: label, stored: true, text: data, environment: whole.Environment, storedFor: whole.Environment}
	if err != nil || whole.Schema != schema || len(whole.Files) == 0 {
		f.list = []File{{Label: label, Data: data}}
		f.problems = problem.Problems{{Pos: source.At(label, nil, 0), What: "this stored policy is damaged, or a later release has written it",
			Hint: "upgrade cotalctl, or restore the file from a backup"}}
		return f
	}
	for _, part := range whole.Files {
		file := File{Name: part.Name, Label: label + "#" + part.Name}
		f.list = append(f.list, file.with([]byte(part.Text)))
	}
	return f
}
