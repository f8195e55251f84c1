package login

import (
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

const (
	tokenSuffix = "|token"  // as written in a template
	tokenStep   = "{token}" // the last step of such a claim's Path; no name of a claim has braces
)

// TokenBytes is the longest result of "|token".
const TokenBytes = subject.EncodedBytes

// tokenForm is a value that is already encoded. No JSON document can have this type.
type tokenForm string

// toToken encodes a text, or each text of a list.
func (p Path) toToken(v any) (_ any, err error) {
	switch v := v.(type) {
	case nil:
		return nil, nil
	case tokenForm:
		return string(v), nil
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			if out[i], err = p.toToken(item); err != nil {
				return nil, err
			}
		}
		return out, nil
	case string:
		return subject.Encode(v), nil
	}
	return nil, p.wrong(v, "a string or a list of strings")
}

// Plain returns the path without "|token", and whether it had that.
func (p Path) Plain() (plain Path, encoded bool) {
	if n := len(p) - 1; n > 0 && p[n] == tokenStep {
		return p[:n], true
	}
	return p, false
}

// anyFitHint is the hint for a value that does not fit, if its claim is not known.
const anyFitHint = "write {CLAIM|token}, which encodes any text as one token"

// fitHint returns the hint for a claim that does not fit, or "" if it is encoded already.
func (p Path) fitHint() string {
	if _, encoded := p.Plain(); encoded {
		return ""
	}
	return strings.Replace(anyFitHint, "CLAIM", p.String(), 1)
}
