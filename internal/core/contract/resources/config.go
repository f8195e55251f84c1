package resources

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Config is a stream or consumer configuration, keyed by JSON name. Numbers are json.Number, so none is rounded.
type Config map[string]any

// Decode parses a configuration in the server's JSON form.
func Decode(data []byte) (Config, error) {
	var c Config
	if err := Unmarshal(data, &c); err != nil {
		return nil, err
	}
	return c, nil
}

// Unmarshal decodes exactly one JSON value, keeping numbers as json.Number.
func Unmarshal(data []byte, out any) error {
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	if err := dec.Decode(out); err != nil {
		return err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("the configuration has more than one JSON value")
	}
	return nil
}

// Metadata returns the metadata of a stream or consumer, which may be nil.
func (c Config) Metadata() map[string]any {
	m, _ := c["metadata"].(map[string]any)
	return m
}

// Number returns a setting as an integer, or 0.
func Number(v any) int64 {
	n, _ := v.(json.Number)
	i, err := n.Int64()
	if err != nil { // unset, not an integer, or out of range
		return 0
	}
	return i
}

// normalize converts declared values to the types that Decode returns, so that they can be compared.
func normalize(c Config) (Config, error) {
	out := make(Config, len(c))
	for k, v := range c {
		switch v := v.(type) {
		case nil, bool, string, json.Number:
			out[k] = v
		case int:
			out[k] = json.Number(strconv.Itoa(v))
		case int64:
			out[k] = json.Number(strconv.FormatInt(v, 10))
		default: // round-trip through JSON
			data, err := json.Marshal(v)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", k, err)
			}
			var decoded any
			if err := Unmarshal(data, &decoded); err != nil {
				return nil, fmt.Errorf("%s: %w", k, err)
			}
			out[k] = decoded
		}
	}
	return out, nil
}

// Stated returns the settings that a consumer or stream has under [contract.StatedMark].
func Stated(c Config) []string {
	keys, _ := c.Metadata()[contract.StatedMark].(string)
	return strings.Fields(keys)
}
