package jsonschema

import (
	"cmp"
	"fmt"
	"net/url"
	"reflect"
	"strconv"
	"strings"
)

// resource is a document, or a part of it that has an $id.
type resource struct {
	dialect
	uri      string
	root     any
	document map[string]*resource // the resources of its document, by URI; those of other documents cannot be named
	anchors  map[string]object
	dynamic  map[string]*Schema // nil until a schema of the resource is compiled
}

// identity tells the objects of the documents apart, as their paths would.
func identity(keywords object) uintptr { return reflect.ValueOf(keywords).Pointer() }

// open indexes and checks a document when it is first named.
func (c *compiler) open(uri string) (*resource, error) {
	if r := c.opened[uri]; r != nil {
		return r, nil
	}
	root, ok := c.documents[uri]
	if !ok {
		return nil, fmt.Errorf("%.100s is outside the bundle", uri)
	}
	d, err := c.dialectOf(as[object](root), dialect{draft: thisDraft})
	if err := cmp.Or(err, d.supported()); err != nil {
		return nil, err
	}
	r := &resource{uri: uri, root: root, dialect: d, document: map[string]*resource{}, anchors: map[string]object{}}
	if err := c.index(root, r); err != nil {
		return nil, err
	}
	r = cmp.Or(c.resources[identity(as[object](root))], r)
	if other := r.document[uri]; other != nil && other != r {
		return nil, fmt.Errorf("two schemas have the $id %.100s", uri)
	}
	c.opened[uri] = r
	return r, c.check(root, nil)
}

// index finds the resources and anchors in a schema.
func (c *compiler) index(schema any, in *resource) error {
	keywords := as[object](schema)
	if keywords == nil || c.resources[identity(keywords)] != nil {
		return nil
	}
	in, err := c.enter(keywords, in)
	if err != nil {
		return err
	}
	c.resources[identity(keywords)] = in
	for _, name := range Strings([]any{keywords["$anchor"], keywords["$dynamicAnchor"]}) {
		if other := in.anchors[name]; other != nil && identity(other) != identity(keywords) {
			return fmt.Errorf("two schemas have the anchor %.100q", name)
		}
		in.anchors[name] = keywords
	}
	for _, subschema := range subschemas(keywords) {
		if err := c.index(subschema, in); err != nil {
			return err
		}
	}
	return nil
}

// enter returns the resource of a schema inside r: a new one if it has an $id, else r. Only then does its $schema count.
func (c *compiler) enter(keywords object, r *resource) (*resource, error) {
	d, err := c.dialectOf(keywords, r.dialect)
	id, _, _ := strings.Cut(as[string](keywords["$id"]), "#")
	if id == "" || err != nil {
		return r, err
	}
	blindToID := d.draft == 4 || d.draft < 2019 && keywords["$ref"] != nil
	if blindToID {
		d = r.dialect
	}
	uri, err := r.absolute(id)
	if err := cmp.Or(err, d.supported()); err != nil {
		return nil, err
	}
	if r.document[uri] != nil {
		return nil, fmt.Errorf("two schemas have the $id %.100s", uri)
	}
	r.document[uri] = &resource{uri: uri, root: keywords, dialect: d, document: r.document, anchors: map[string]object{}}
	return r.document[uri], nil
}

// absolute resolves a URI without a fragment. A digest has no folder, so of a relative URI only the query counts there.
func (r *resource) absolute(uri string) (string, error) {
	base, badBase := url.Parse(r.uri)
	reference, err := url.Parse(uri)
	if err := cmp.Or(err, badBase); err != nil {
		return "", err
	}
	if base.Opaque != "" && !reference.IsAbs() {
		base.RawQuery = base.ResolveReference(reference).RawQuery
		return base.String(), nil
	}
	return base.ResolveReference(reference).String(), nil
}

// resolve returns the schema that a reference names, and the reference's fragment.
func (c *compiler) resolve(reference string, from *resource) (schema any, fragment string, err error) {
	uri, fragment, _ := strings.Cut(reference, "#")
	if fragment, err = url.PathUnescape(fragment); err != nil {
		return nil, "", err
	}
	if uri, err = from.absolute(uri); err != nil {
		return nil, "", err
	}
	in := from.document[uri]
	if in == nil {
		if in, err = c.open(uri); err != nil {
			return nil, "", err
		}
	}
	if anchored := in.anchors[fragment]; anchored != nil && fragment != "" {
		return anchored, fragment, nil
	}
	schema, in = c.follow(fragment, in)
	if !isSchema(schema) {
		return nil, "", fmt.Errorf("the reference %.200q leads to no schema", reference)
	}
	if len(as[object](schema)) == 0 {
		c.resource(in) // a schema with keywords does this itself
	}
	if c.resources[identity(as[object](schema))] != nil {
		return schema, fragment, nil
	}
	if err := c.index(schema, in); err != nil { // it is below an unknown keyword
		return nil, "", err
	}
	return schema, fragment, c.check(schema, nil)
}

// follow returns the value at a JSON pointer, or nil, and the last resource on the way.
func (c *compiler) follow(pointer string, in *resource) (any, *resource) {
	tokens := strings.Split(pointer, "/")
	badEscape := strings.Count(pointer, "~") != strings.Count(pointer, "~0")+strings.Count(pointer, "~1")
	if tokens[0] != "" || badEscape {
		return nil, in
	}
	value := in.root
	unescape := strings.NewReplacer("~1", "/", "~0", "~")
	for _, token := range tokens[1:] {
		items := as[[]any](value)
		if i, err := strconv.Atoi(token); err == nil && i >= 0 && i < len(items) {
			value = items[i]
		} else {
			value = as[object](value)[unescape.Replace(token)]
		}
		in = cmp.Or(c.resources[identity(as[object](value))], in)
	}
	return value, in
}
