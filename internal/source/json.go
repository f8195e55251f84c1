package source

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// CheckJSON makes sure that a text is one JSON value in which no object has a key twice: readers disagree on which of the two counts.
// Keys are compared as encoding/json matches them, whatever their case.
func CheckJSON(text []byte) error {
	dec := json.NewDecoder(bytes.NewReader(text))
	if err := checkJSONValue(dec, 0); err != nil {
		return fmt.Errorf("is not readable JSON: %w", err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("got more than one JSON value, want one per file")
	}
	return nil
}

// maxJSONDepth bounds how deep a JSON file nests.
const maxJSONDepth = 64

// DuplicateKeyError is a key that stands twice in one object.
type DuplicateKeyError struct{ Offset int64 }

func (e *DuplicateKeyError) Error() string {
	return fmt.Sprintf("a key stands twice in one object, at byte %d", e.Offset)
}

func checkJSONValue(dec *json.Decoder, depth int) error {
	if depth > maxJSONDepth {
		return fmt.Errorf("nests more than %d deep", maxJSONDepth)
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
