package source

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Bounds of one file.
const (
	MaxBytes = 1 << 20
	MaxDepth = 64 // nested maps and lists
)

// Parse reads data as one strict YAML document and returns its root. Errors go to r, with file as the file name. It returns the zero Node
// if the document is unusable.
func Parse(r *Report, file string, data []byte) Node { return parse(r, file, data, MaxBytes, false) }

// ParseUpTo is [Parse] for a kind of file that has another limit than MaxBytes.
func ParseUpTo(r *Report, file string, data []byte, most int) Node {
	return parse(r, file, data, most, false)
}

// parse implements Parse. words means that the file has no free text, so invisible characters are refused anywhere in an unquoted value.
func parse(r *Report, file string, data []byte, most int, words bool) Node {
	if len(data) > most {
		r.Add(Error{Pos: At(file, nil, 0), What: "file is too large", Got: fmt.Sprintf("%d bytes", len(data)), Want: fmt.Sprintf("at most %d", most)})
		return Node{}
	}
	text, notUTF8 := Text(file, data)
	if text == nil {
		r.AddErr(notUTF8)
		return Node{}
	}
	if notUTF8 != nil { // bad bytes are tolerated if they are only in comments
		text = bytes.ToValidUTF8(text, []byte(string(utf8.RuneError)))
		if doc, err := decode(text); err != nil || doc == nil || containsRune(doc, utf8.RuneError) {
			r.AddErr(notUTF8)
			return Node{}
		}
	}
	hidden := findInvisibles(string(text))
	if c := hidden.control; c != nil {
		r.Add(Error{Pos: c.pos(file), What: fmt.Sprintf("control character %U is not allowed", c.char), Hint: "remove it"})
		return Node{}
	}
	tabbed := hidden.tabbed > 0 && !isJSON(text)
	if tabbed {
		r.Add(hidden.tabs(file))
	}
	doc, err := decode(text)
	switch {
	case err != nil && tabbed: // the tab, reported above, is the cause
		return Node{}
	case err != nil:
		r.Add(hidden.cause(file, text, err))
		return Node{}
	case doc == nil:
		r.Add(Error{Pos: At(file, nil, 0), What: "file is empty; it must contain one YAML document"})
		return Node{}
	}
	c := checker{r: r, file: file, blanks: hidden.blanks, words: words}
	if !c.tree(doc, 0) {
		return Node{}
	}
	return Node{y: doc, r: r, bare: doc.Kind == yaml.ScalarNode && doc.ShortTag() != "!!null"}
}

// containsRune reports whether any key or value contains r.
func containsRune(n *yaml.Node, r rune) bool {
	return strings.ContainsRune(n.Value, r) || slices.ContainsFunc(n.Content, func(n *yaml.Node) bool { return containsRune(n, r) })
}

// isJSON reports whether text looks like JSON, where tabs are valid indentation.
func isJSON(text []byte) bool {
	text = bytes.TrimLeft(text, " \t\r\n")
	return len(text) > 0 && (text[0] == '{' || text[0] == '[')
}

// tabs returns one error for all tabs, because a file indented with tabs has one in every line.
func (u invisibles) tabs(file string) Error {
	e := Error{Kind: problem.Tab, Pos: u.tab.pos(file), What: "tab characters are not allowed; use spaces"}
	if u.tabbed > 1 {
		e.What = fmt.Sprintf("tab characters are not allowed, and %d lines have one; use spaces", u.tabbed)
	}
	return e
}

var versionDirective = lazy.Regexp(`\A(?:\s|#.*)*%YAML +1\.2`)

// AsYAML11 rewrites a directive %YAML 1.2, which the parser refuses although it reads values as that version does.
func AsYAML11(text []byte) []byte {
	if at := versionDirective().FindIndex(text); at != nil {
		return slices.Concat(text[:at[1]-1], []byte("1"), text[at[1]:])
	}
	return text
}

// decode returns the content of the only document, or nil if there is none. It turns a parser panic into an error.
func decode(text []byte) (root *yaml.Node, err error) {
	dec := yaml.NewDecoder(bytes.NewReader(AsYAML11(text)))
	defer func() {
		if p := recover(); p != nil {
			root, err = nil, fmt.Errorf("yaml: cannot be parsed: %v", p)
		}
		if err != nil {
			err = stoppedAt(dec, text, err)
		}
	}()
	var doc, next yaml.Node
	if err := dec.Decode(&doc); err != nil {
		if errors.Is(err, io.EOF) {
			return nil, nil
		}
		return nil, err
	}
	for err = dec.Decode(&next); err == nil && next.Content[0].ShortTag() == "!!null" && next.Content[0].Value == ""; { // a --- at the end
		err = dec.Decode(&next)
	}
	switch {
	case err == nil:
		return nil, &syntaxError{mark{next.Line, next.Column}, "the file must contain one document, not several"}
	case !errors.Is(err, io.EOF):
		return nil, err
	case len(doc.Content) == 0:
		return nil, nil
	}
	return doc.Content[0], nil
}

// checker refuses the YAML features that go beyond plain data.
type checker struct {
	r      *Report
	file   string
	blanks []blank
	words  bool // see parse
}

func (c *checker) fail(n *yaml.Node, what string) {
	c.r.Add(Error{Pos: problem.Pos{File: c.file, Line: n.Line, Col: n.Column}, What: what})
}

// tree checks n and its children. It returns false only if they nest too deep.
func (c *checker) tree(n *yaml.Node, depth int) bool {
	*fileOf(n) = c.file
	if depth > MaxDepth {
		c.fail(n, fmt.Sprintf("the file is nested more than %d levels deep", MaxDepth))
		return false
	}
	switch {
	case n.Kind == yaml.AliasNode:
		c.fail(n, "YAML alias *"+n.Value+" is not allowed; write the value out")
		return true
	case n.Anchor != "":
		c.fail(n, "YAML anchor &"+n.Anchor+" is not allowed")
	case n.Style&yaml.TaggedStyle != 0:
		c.fail(n, "YAML tag "+n.Tag+" is not allowed")
	}
	if n.Kind == yaml.MappingNode {
		c.keys(n)
	}
	trimBlanks(n)
	if edges := strings.TrimFunc(n.Value, isBlank); c.words || edges != n.Value { // blanks inside prose are harmless
		c.word(n)
	}
	for _, child := range n.Content {
		if !c.tree(child, depth+1) {
			return false
		}
	}
	return true
}

func (c *checker) keys(n *yaml.Node) {
	seen := make(map[string]int, len(n.Content)/2)
	for i := 0; i < len(n.Content); i += 2 {
		k := n.Content[i]
		switch {
		case k.Kind == yaml.AliasNode:
			continue // reported by tree
		case k.Kind != yaml.ScalarNode:
			c.fail(k, "a map key must be a string, not "+describe(k))
			continue
		case k.ShortTag() == "!!merge":
			c.fail(k, "the YAML merge key << is not allowed; write the keys out")
			continue
		}
		c.word(k)
		if line, dup := seen[k.Value]; dup {
			c.r.Add(Error{Kind: problem.DuplicateKey, Pos: problem.Pos{File: c.file, Line: k.Line, Col: k.Column},
				What: fmt.Sprintf("duplicate key %q, first given in line %d", k.Value, line)})
			continue
		}
		seen[k.Value] = k.Line
	}
}
