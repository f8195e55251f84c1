package wire

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
)

// The core kinds of a part (§5). Any other kind is namespaced reverse-DNS (§11).
const (
	PartText     = "text"
	PartData     = "data"
	PartArtifact = "artifact"
)

// Part is one piece of a message's content (§5): text, any JSON value, a reference to bytes held elsewhere, or an extension.
// Only the field of its Kind is used.
type Part struct {
	Kind      string
	Text      string          // PartText
	Data      json.RawMessage // PartData: any JSON value
	Artifact  Artifact        // PartArtifact
	Extension json.RawMessage // the whole object, kind included, if the part is of another kind
}

// Artifact refers to bytes outside the message. Name, MediaType and Size are the publisher's claims: do not allocate from
// Size, and verify fetched bytes against Digest before use (§5).
type Artifact struct {
	Name      string  `json:"name"`
	MediaType string  `json:"mediaType"`
	Digest    string  `json:"digest"` // sha256:<64 lower-case hex digits>
	Size      float64 `json:"size"`   // bytes, as claimed
}

// TextPart is a part of plain text.
func TextPart(text string) Part { return Part{Kind: PartText, Text: text} }

// Validate checks the shape that §5 requires of the part's kind. A kind must be a core kind or have a namespace (§5, §11).
func (p Part) Validate() error {
	switch p.Kind {
	case PartText:
		return nil
	case PartData:
		if !json.Valid(p.Data) {
			return fmt.Errorf("data part: the data is missing or not valid JSON")
		}
		return nil
	case PartArtifact:
		return p.Artifact.validate()
	}
	if !isExtensionKind(p.Kind) {
		return fmt.Errorf("part kind must be text, data, artifact, or a reverse-DNS name such as com.example.kind, not %q", p.Kind)
	}
	if !json.Valid(p.Extension) {
		return fmt.Errorf("part %s must be a JSON object", p.Kind)
	}
	return nil
}

func (a Artifact) validate() error {
	digits, ok := strings.CutPrefix(a.Digest, "sha256:")
	if !ok || len(digits) != 64 || strings.Trim(digits, "0123456789abcdef") != "" {
		return fmt.Errorf("artifact digest must be sha256: followed by 64 lower-case hex digits, not %q", a.Digest)
	}
	if a.Size < 0 || a.Size != math.Trunc(a.Size) {
		return fmt.Errorf("artifact size must be a whole number of at least 0, not %v", a.Size)
	}
	return nil
}

// isExtensionKind reports whether kind is namespaced: at least two dotted labels (§11).
func isExtensionKind(kind string) bool {
	return strings.Contains(kind, ".") && ValidateChannel(kind) == nil
}

// MarshalJSON writes only the fields that belong to the part's kind.
func (p Part) MarshalJSON() ([]byte, error) {
	if err := p.Validate(); err != nil {
		return nil, err
	}
	switch p.Kind {
	case PartText:
		return json.Marshal(struct {
			Kind string `json:"kind"`
			Text string `json:"text"`
		}{p.Kind, p.Text})
	case PartData:
		return json.Marshal(struct {
			Kind string          `json:"kind"`
			Data json.RawMessage `json:"data"`
		}{p.Kind, p.Data})
	case PartArtifact:
		return json.Marshal(struct {
			Kind string `json:"kind"`
			Artifact
		}{p.Kind, p.Artifact})
	}
	return p.Extension, nil
}

// partShape has the fields of all core kinds. A part of any other kind is kept as raw JSON.
type partShape struct {
	Kind string          `json:"kind"`
	Text string          `json:"text"`
	Data json.RawMessage `json:"data"`
}

// UnmarshalJSON reads a part. It accepts an unknown kind, so that one part cannot make the whole message unreadable; [Part.Validate]
// reports it.
func (p *Part) UnmarshalJSON(data []byte) error {
	var kind struct {
		Kind string `json:"kind"`
	}
	if err := decodeExact(data, &kind); err != nil {
		return err
	}
	*p = Part{Kind: kind.Kind}
	switch p.Kind {
	case PartText, PartData:
		var s partShape
		if err := decodeExact(data, &s); err != nil {
			return err
		}
		p.Text, p.Data = s.Text, s.Data
	case PartArtifact:
		return json.Unmarshal(data, &p.Artifact)
	default:
		p.Extension = append(json.RawMessage(nil), data...)
	}
	return nil
}
