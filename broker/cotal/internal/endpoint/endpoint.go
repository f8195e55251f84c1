// Package endpoint is the envelope of Cotal's endpoint calls (§13.3) on the class rail (§13.2), for untargeted ephemeral commands.
package endpoint

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"
)

// The outcomes of an [Error].
const (
	Executed    = "executed"
	NotExecuted = "not-executed"
	Unknown     = "unknown"
)

// Op names a command and pins its schemas.
type Op struct {
	Endpoint     string `json:"endpoint"`
	Command      string `json:"command"`
	InputDigest  string `json:"inputDigest"`
	OutputDigest string `json:"outputDigest"`
}

// Digest is the closure digest (§13.7) of a self-contained schema in canonical form.
func Digest(schema string) string {
	manifest := fmt.Appendf(nil, `{"members":[],"root":"sha256:%x","v":1}`, sha256.Sum256([]byte(schema)))
	return fmt.Sprintf("sha256:%x", sha256.Sum256(manifest))
}

// Error is a refusal with a code of the error catalog.
type Error struct {
	Code    string   `json:"code"`
	Message string   `json:"message"`
	Details []Detail `json:"details,omitempty"`
	Outcome string   `json:"outcome,omitempty"`
}

// Detail qualifies an error by a reverse-DNS name.
type Detail struct {
	Kind string `json:"kind"`
}

func (e *Error) Error() string { return e.Code + ": " + e.Message }

// Refuse returns an error for a command that did not run.
func Refuse(code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...), Outcome: NotExecuted}
}

type envelope struct {
	V             int             `json:"v"`
	ID            string          `json:"id"`
	Op            Op              `json:"op"`
	Class         string          `json:"class"`
	ReplyExpected *bool           `json:"replyExpected"`
	GoalID        json.RawMessage `json:"goalId,omitempty"`
	Target        json.RawMessage `json:"target,omitempty"`
	Bind          json.RawMessage `json:"bind,omitempty"`
	Args          json.RawMessage `json:"args,omitempty"`
	From          sender          `json:"from"`
	DeadlineMs    int64           `json:"deadlineMs"`
}

type sender struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

type reply struct {
	V     int             `json:"v"`
	ID    string          `json:"id"`
	OK    bool            `json:"ok"`
	Data  json.RawMessage `json:"data,omitempty"`
	Error *Error          `json:"error,omitempty"`
}

// Decode reads JSON into v and requires exactly v's keys, at every level.
func Decode(data []byte, v any) error {
	if err := unmarshal(data, v); err != nil {
		return err
	}
	again, err := json.Marshal(v)
	var got, want any
	if err := errors.Join(err, json.Unmarshal(data, &got), json.Unmarshal(again, &want)); err != nil {
		return err
	}
	if !reflect.DeepEqual(got, want) {
		return errors.New("a key is unknown, missing or null")
	}
	return nil
}

// unmarshal also refuses what two parsers could read differently.
func unmarshal(data []byte, v any) error {
	if err := json.Unmarshal(data, v); err != nil {
		return err
	}
	if !utf8.Valid(data) {
		return errors.New("not UTF-8")
	}
	return uniqueKeys(json.NewDecoder(bytes.NewReader(data)))
}

func uniqueKeys(d *json.Decoder) error {
	open, err := d.Token()
	if _, nested := open.(json.Delim); err != nil || !nested {
		return err
	}
	for seen := map[json.Token]bool{}; d.More(); {
		if open == json.Delim('{') {
			key, err := d.Token()
			if err != nil {
				return err
			}
			if seen[key] {
				return fmt.Errorf("key %.64q appears twice", key)
			}
			seen[key] = true
		}
		if err := uniqueKeys(d); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}

const (
	uidChars = "abcdefghijklmnopqrstuvwxyz0123456789"
	idChars  = uidChars + "ABCDEFGHIJKLMNOPQRSTUVWXYZ_-"
)

func fits(s, chars string, least, most int) bool {
	return len(s) >= least && len(s) <= most && strings.Trim(s, chars) == ""
}

// ValidUID reports whether s is a lifecycle UID or an instance ID.
func ValidUID(s string) bool { return fits(s, uidChars, 26, 32) }

// ValidSpace reports whether s can stand for a space in a subject.
func ValidSpace(s string) bool { return fits(s, idChars, 1, 64) }

func rail(space string, op Op) string {
	return "cotal." + space + ".ep.one." + op.Endpoint + "." + op.Command + "."
}
