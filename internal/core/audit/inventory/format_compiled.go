package inventory

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// storedSet is the JSON that "cotalctl compile" and "cotalctl handle compile" print.
type storedSet struct {
	compile.Document
	Accounts []json.RawMessage `json:"accounts"`
	Reads    []struct {
		Endpoint string `json:"endpoint"`
		Subtree  string `json:"subtree"`
	} `json:"reads"`
}

// isCompiled recognises JSON that names the schema of compiled sets, with or without escaped slashes. A file that the caller named, or that
// ends in .json, also matches if a comment or Markdown fence precedes the JSON. It then gets an error instead of being skipped.
func isCompiled(f *file) bool {
	if (f.named || strings.HasSuffix(f.name, ".json")) && bytes.Contains(f.text, []byte(`"`+compile.DocumentSchema+`"`)) {
		return true
	}
	text := bytes.TrimSpace(f.text)
	return len(text) > 0 && (text[0] == '{' || text[0] == '[') &&
		strings.Contains(strings.NewReplacer(`\/`, "/", `\u002f`, "/", `\u002F`, "/").Replace(string(text)), compile.DocumentSchema)
}

// Compiled returns a user with the permissions of a compiled set.
func Compiled(set *compile.PermissionSet) *User {
	return &User{Origin: Origin{Name: set.Profile}, Label: set.Profile, Set: set, May: NewPowers(set.JWT())}
}

func readCompiled(r *reader, f *file) error {
	if len(f.raw) > MaxCredential {
		return errTooLarge
	}
	text := bytes.TrimRight(f.text, " \t\r\n")
	users, err := readSets(text)
	if err != nil {
		p := &problem.Problem{What: "compiled set: " + err.Error()}
		if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage))); ok {
			p.Pos = source.At("", text, int(syntax.Offset)-1)
		}
		return p
	}
	named := map[string]int{}
	for _, u := range users {
		if u.At.File = f.name; len(users) > 1 {
			u.Name = fmt.Sprintf("%s (account %s)", u.Set.Profile, u.Set.Account)
			if named[u.Name]++; named[u.Name] > 1 {
				u.Name += fmt.Sprintf(" #%d", named[u.Name])
			}
		}
	}
	r.Users, r.Documents, r.Files[f.name] = append(r.Users, users...), r.Documents+len(users), true
	return nil
}

// readSets reads one set or a list of sets. It refuses unknown keys, because a later release may put permissions in them.
func readSets(text []byte) ([]*User, error) {
	if err := source.CheckJSON(text); err != nil {
		return nil, err
	}
	var list []json.RawMessage
	if json.Unmarshal(text, &list) != nil {
		return readSet(text, "")
	}
	return readList(list, "")
}

func readList(list []json.RawMessage, path string) (users []*User, err error) {
	for i, text := range list {
		some, err := readSet(text, fmt.Sprintf("%s[%d]", path, i))
		if err != nil {
			return nil, err
		}
		users = append(users, some...)
	}
	return users, nil
}

// readSet reads the set at a JSON path, and the sets of the profile's other accounts inside it.
func readSet(text []byte, path string) ([]*User, error) {
	at := strings.TrimPrefix(path+": ", ": ")
	var d storedSet
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&d); err != nil {
		return nil, fmt.Errorf("%sis not in a form that this release can read: %s", at, source.JSONReason(err))
	}
	if d.Schema != compile.DocumentSchema {
		return nil, fmt.Errorf("%sschema must be %q, not %q", at, compile.DocumentSchema, d.Schema)
	}
	for i, list := range []compile.List{d.Pub, d.Sub} {
		if err := checkMode(list); err != nil {
			return nil, fmt.Errorf("%s%s: %w", at, subject.Dirs[i], err)
		}
	}
	if len(d.Accounts) > 0 && strings.Contains(path, "accounts") {
		return nil, fmt.Errorf("%saccounts lists %d sets, but a nested set cannot contain any", at, len(d.Accounts))
	}
	u := Compiled(&compile.PermissionSet{Contract: d.Contract, Profile: d.Profile, Space: d.Space, Topology: d.Topology, Account: d.Account,
		Pub: d.Pub, Sub: d.Sub, Responses: d.Responses})
	u.Reads = len(d.Reads)
	nested, err := readList(d.Accounts, strings.TrimPrefix(path+".accounts", "."))
	return append([]*User{u}, nested...), err
}

// checkMode refuses a direction whose mode contradicts its entries.
func checkMode(l compile.List) error {
	switch {
	case l.Mode == compile.ModePatterns,
		l.Mode == compile.ModeAll && len(l.Allow) == 0,
		l.Mode == compile.ModeNone && len(l.Allow)+len(l.Deny) == 0:
		return nil
	case l.Mode == compile.ModeAll || l.Mode == compile.ModeNone:
		return fmt.Errorf("mode %s cannot have %d allow and %d deny entries; use mode patterns", l.Mode, len(l.Allow), len(l.Deny))
	}
	return fmt.Errorf("mode must be all, none or patterns, not %q", l.Mode)
}
