package jsonschema

import (
	"encoding/json"
	"maps"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

type object = map[string]any

// as returns a value if it has the type, and otherwise the zero value.
func as[T any](value any) T {
	typed, _ := value.(T)
	return typed
}

func is[T any](value any) bool {
	_, ok := value.(T)
	return ok
}

// Strings returns the strings of a keyword that has one, or a list.
func Strings(value any) (texts []string) {
	if text, ok := value.(string); ok {
		return []string{text}
	}
	for _, item := range as[[]any](value) {
		if text, ok := item.(string); ok {
			texts = append(texts, text)
		}
	}
	return texts
}

var typeNames = []string{"array", "boolean", "integer", "null", "number", "object", "string"}

func typeOf(value any) string {
	switch value.(type) {
	case object:
		return "object"
	case []any:
		return "array"
	case string:
		return "string"
	case float64:
		return "number"
	case bool:
		return "boolean"
	}
	return "null"
}

func isInteger(value any) bool {
	number, ok := value.(float64)
	return ok && number == math.Trunc(number)
}

// isMultiple divides the numbers as they are written, because 0.3 is no multiple of 0.1 in binary.
func isMultiple(number, of float64) bool {
	dividend, finite := new(big.Rat).SetString(strconv.FormatFloat(number, 'g', -1, 64))
	divisor, _ := new(big.Rat).SetString(strconv.FormatFloat(of, 'g', -1, 64))
	return finite && of != 0 && dividend.Quo(dividend, divisor).IsInt()
}

func equal(a, b any) bool {
	switch a := a.(type) {
	case object:
		return is[object](b) && maps.EqualFunc(a, as[object](b), equal)
	case []any:
		return is[[]any](b) && slices.EqualFunc(a, as[[]any](b), equal)
	}
	return a == b
}

func allDiffer(items []any) bool {
	seen := make(map[string]bool, len(items))
	var key []byte
	for _, item := range items {
		key = appendKey(key[:0], item)
		if seen[string(key)] {
			return false
		}
		seen[string(key)] = true
	}
	return true
}

// appendKey appends a text that two values share only if they are equal.
func appendKey(key []byte, value any) []byte {
	switch v := value.(type) {
	case object:
		key = append(key, '{')
		for _, name := range sorted.Keys(v) {
			key = appendKey(appendKey(key, name), v[name])
		}
	case []any:
		key = append(key, '[')
		for _, item := range v {
			key = appendKey(key, item)
		}
	case string:
		key = strconv.AppendInt(key, int64(len(v)), 10)
		key = append(append(key, '"'), v...)
	case float64:
		if v == 0 {
			v = 0 // not -0
		}
		key = strconv.AppendFloat(key, v, 'b', -1, 64)
	case bool:
		key = strconv.AppendBool(key, v)
	default:
		key = append(key, "null"...)
	}
	return append(key, ';')
}

func encode(value any) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value) // it was decoded from JSON
	return strings.TrimSpace(text.String())
}

// entries is the cost of looking at a value without descending.
func entries(value any) int {
	switch v := value.(type) {
	case object:
		return len(v)
	case []any:
		return len(v)
	case string:
		return len(v) / bytesPerStep
	}
	return 0
}

// Parts counts the objects and booleans of a document. Each of them could be a schema.
func Parts(document any) int {
	return total(document, func(value any) int {
		if isSchema(value) {
			return 1
		}
		return 0
	})
}

// total sums a cost over a value and all that it contains.
func total(value any, cost func(any) int) int {
	sum := cost(value)
	for _, member := range as[object](value) {
		sum += total(member, cost)
	}
	for _, item := range as[[]any](value) {
		sum += total(item, cost)
	}
	return sum
}
