package inventory

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/nats-io/jwt/v2"
)

// maxUnknown bounds how many unknown fields are named.
const maxUnknown = 16

// unknownFields lists the fields of a JWT that jwt/v2 drops. A newer tool may have put permissions in them.
func unknownFields(token string, claims jwt.Claims) []string {
	// Neither call can fail, because the JWT was already decoded once.
	payload, _ := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	var tree any
	_ = json.Unmarshal(payload, &tree)
	unknown := appendUnknown(nil, tree, reflect.TypeOf(claims), "")
	slices.Sort(unknown)
	unknown = slices.Compact(unknown)
	return unknown[:min(len(unknown), maxUnknown)]
}

// appendUnknown appends the paths of the keys in a JSON value that the Go type t has no field for.
func appendUnknown(unknown []string, value any, t reflect.Type, path string) []string {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t == reflect.TypeFor[jwt.SigningKeys]() { // a map in Go, a list of keys and scopes in JSON
		t = reflect.TypeFor[jwt.UserScope]()
	}
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			unknown = appendUnknown(unknown, element, t, path)
		}
	case map[string]any:
		for key, element := range value {
			if field := fieldType(t, key); field != nil {
				unknown = appendUnknown(unknown, element, field, path+key+".")
			} else {
				unknown = append(unknown, path+key)
			}
		}
	}
	return unknown
}

var structFields sync.Map // caches the field types of each struct type, by lower-case JSON name

// fieldType is the type that a key of an object is decoded into, or nil.
func fieldType(t reflect.Type, key string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	} else if t.Kind() != reflect.Struct {
		return t
	}
	fields, ok := structFields.Load(t)
	if !ok {
		fields, _ = structFields.LoadOrStore(t, jsonFields(t))
	}
	return fields.(map[string]reflect.Type)[strings.ToLower(key)]
}

func jsonFields(t reflect.Type) map[string]reflect.Type {
	fields := map[string]reflect.Type{}
	for f := range t.Fields() {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name == "" && f.Anonymous {
			maps.Copy(fields, jsonFields(f.Type))
		} else if name != "" && name != "-" {
			fields[strings.ToLower(name)] = f.Type
		}
	}
	return fields
}
