package matrix

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
)

//go:embed policy.yaml.tmpl
var policyTemplate string

// policySchemaPart is the schema of a policy without the definitions that come from the long form.
//
//go:embed schema/policy.part.json
var policySchemaPart []byte

// ScaffoldPolicy writes a small, commented policy to path, and policy.schema.json for editors beside it. It replaces neither file.
func ScaffoldPolicy(path string) error {
	name := show.Word(strings.Join(strings.Fields(filepath.Base(path)), " ")) // the name goes into a one-line comment
	return WritePolicy(path, []byte(strings.ReplaceAll(policyTemplate, "POLICY_FILE", name)))
}

// WritePolicy is [ScaffoldPolicy] for a given text.
func WritePolicy(path string, text []byte) error {
	if _, err := os.Lstat(path); err == nil {
		return &problem.Problem{What: path + " exists already", Hint: "choose another name, or remove it"}
	}
	schema, err := PolicySchema()
	if err != nil {
		return err
	}
	if err := writeFile(path, text); err != nil {
		return err
	}
	beside := filepath.Join(filepath.Dir(path), "policy.schema.json")
	if _, err = os.Lstat(beside); errors.Is(err, fs.ErrNotExist) {
		err = writeFile(beside, schema)
	}
	if err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

type jsonObject = map[string]any

// PolicySchema returns the JSON Schema (2020-12) of a policy file. The settings of stores and the rows are those of [Schema].
func PolicySchema() ([]byte, error) {
	var schema, long jsonObject
	if err := errors.Join(json.Unmarshal(policySchemaPart, &schema), json.Unmarshal(Schema(), &long)); err != nil {
		return nil, fmt.Errorf("embedded schema: %w", err)
	}
	defs, longDefs := objectAt(schema, "$defs"), objectAt(long, "$defs")
	for _, name := range []string{"text", "name", "names", "template", "cite", "duration", "size", "consumeVerbs", "condition", "when"} {
		defs[name] = longDefs[name]
	}
	defs["row"] = closedObject(objectAt(longDefs, "rows", "items", "properties"), rawRowKeys)
	stores := objectAt(longDefs, "resources", "properties")
	settings := objectAt(stores, "streams", "additionalProperties", "properties")
	for _, key := range []string{"subjects", "sources", "protect"} {
		settings[key] = defs["subjects"]
	}
	for alias := range bucketAliases {
		settings[alias] = objectAt(stores, "buckets", "additionalProperties", "properties", alias)
	}
	settings["replicas"] = jsonObject{"type": "integer", "minimum": 1, "maximum": maxReplicas}
	for _, key := range nestedKeys(kindStream) {
		settings[key] = jsonObject{"$ref": "#/$defs/" + key}
	}
	defs["set"] = closedObject(objectAt(defs, "profile", "properties"), setKeys())
	for _, kind := range storeKinds {
		keys := slices.Concat(policyStoreKeys(kind), nestedKeys(kind))
		limits := closedObject(settings, slice.Filter(keys, func(key string) bool { return slices.Contains(storeLimits, key) }))
		objectAt(defs, "environment", "properties")[kind.section] = jsonObject{"type": "object", "additionalProperties": limits}
		store := closedObject(settings, keys)
		if kind != kindStream {
			store["type"] = []string{"object", "null"}
		}
		defs[kind.section] = store
	}
	data, err := json.MarshalIndent(schema, "", " ")
	return append(data, '\n'), err
}

func objectAt(o jsonObject, path ...string) jsonObject {
	for _, key := range path {
		o, _ = o[key].(jsonObject)
	}
	return o
}

// closedObject returns the schema of a map that allows only the listed keys of properties.
func closedObject(properties jsonObject, keys []string) jsonObject {
	chosen := jsonObject{}
	for _, key := range keys {
		chosen[key] = properties[key]
	}
	return jsonObject{"type": "object", "properties": chosen, "additionalProperties": false}
}
