package source

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// CheckJSON checks that text is one JSON value and has no duplicate keys, which parsers treat differently. Keys are compared ignoring case, as
// encoding/json matches them.
func CheckJSON(text []byte) error {
	dec := json.NewDecoder(bytes.NewReader(text))
	if err := checkJSONValue(dec, 0); err != nil {
		return fmt.Errorf("is not readable JSON: %w", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("contains more than one JSON value")
	}
	return nil
}

var (
	// jsonKinds maps JSON value types and Go kinds to the words used in messages. All other types are numbers.
	jsonKinds = map[string]string{"object": "an object", "struct": "an object", "map": "an object", "array": "a list", "slice": "a list",
		"string": "a string", "bool": "true or false"}
	embeddedStruct = lazy.Regexp(`\b[A-Z]\w*\.`)
)

// JSONReason describes an error of encoding/json without the names of Go types.
func JSONReason(err error) string {
	e, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err.Error()
	}
	return strings.TrimPrefix(fmt.Sprintf("%s must be %[3]s, not %[2]s", strings.ToLower(embeddedStruct().ReplaceAllString(e.Field, "")),
		cmp.Or(jsonKinds[e.Value], "a "+e.Value), cmp.Or(jsonKinds[e.Type.Kind().String()], "a whole number")), " ")
}

// maxJSONDepth bounds how deep a JSON file nests.
const maxJSONDepth = 64

// DuplicateKeyError reports a key that occurs twice in one object.
type DuplicateKeyError struct{ Offset int64 }

func (e *DuplicateKeyError) Error() string {
	return fmt.Sprintf("a key occurs twice in one object, at byte %d", e.Offset)
}

func checkJSONValue(dec *json.Decoder, depth int) error {
	if depth > maxJSONDepth {
		return fmt.Errorf("it is nested more than %d levels deep", maxJSONDepth)
	}
	token, err := dec.Token()
	if err != nil {
		return err
	}
	delim, opens := token.(json.Delim)
	if !opens {
		return nil
	}
	seen := map[string]bool{}
	for dec.More() {
		if delim == '{' {
			key, err := dec.Token()
			if err != nil {
				return err
			}
			folded := strings.ToLower(strings.ToUpper(fmt.Sprint(key)))
			if seen[folded] {
				return &DuplicateKeyError{dec.InputOffset()}
			}
			seen[folded] = true
		}
		if err := checkJSONValue(dec, depth+1); err != nil {
			return err
		}
	}
	_, err = dec.Token()
	return err
}
