package inventory

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"sync"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// maxUnknown bounds how many unknown fields are named.
const maxUnknown = 16

// unknownFields lists the fields of a JWT that jwt/v2 drops. A newer tool may have put permissions in them.
func unknownFields(token string, claims jwt.Claims) (names []string, sum string) {
	// Neither call can fail, because the JWT was already decoded once.
	payload, _ := base64.RawURLEncoding.DecodeString(strings.Split(token, ".")[1])
	var tree any
	_ = json.Unmarshal(payload, &tree)
	return unknownIn(tree, reflect.TypeOf(claims))
}

// unknownIn returns the first keys of a JSON value that a type has no field for, and a digest of all of them with their values.
func unknownIn(value any, t reflect.Type) (names []string, sum string) {
	unknown := map[string][]string{}
	addUnknown(unknown, value, t, "")
	if len(unknown) == 0 {
		return nil, ""
	}
	names = sorted.Keys(unknown)
	return names[:min(len(names), maxUnknown)], fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", unknown)))
}

// addUnknown adds, by their paths, the values of the keys that the Go type t has no field for.
func addUnknown(unknown map[string][]string, value any, t reflect.Type, path string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t == reflect.TypeFor[jwt.SigningKeys]() { // a map in Go, a list of keys and scopes in JSON
		t = reflect.TypeFor[jwt.UserScope]()
	}
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			addUnknown(unknown, element, t, path)
		}
	case map[string]any:
		for key, element := range value {
			if field := fieldType(t, key); field != nil {
				addUnknown(unknown, element, field, path+key+".")
			} else {
				owner := []any{value["subject"], value["account"], value["key"]} // tells exports, imports and scopes apart
				unknown[path+key] = append(unknown[path+key], fmt.Sprintf("%#v %v", element, owner))
			}
		}
	}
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
