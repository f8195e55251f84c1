package backup

import (
	"bytes"
	"crypto/sha512"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"
	"unicode"

	"github.com/nats-io/nkeys"
)

// Schema identifies the format of a backup's manifest and parts.
const Schema = "cotalctl/backup/v1"

// agentSchema is the format of a backup that depends on keys in an ssh-agent. Its signature covers a digest of the manifest, because a hardware
// token signs only short texts. The backup may contain references to keys instead of the keys.
const agentSchema = "cotalctl/backup/v2"

const (
	manifestFile = "manifest.json"
	maxManifest  = 32 << 20 // bytes; a stream takes about 500
	maxHeader    = 1 << 20  // bytes in a part's age header; a recipient takes 100 to 2,000

	publicKeyLength = 56 // characters of a public nkey
)

// Manifest lists the contents of a backup. It is not encrypted, so it must contain no secret.
type Manifest struct {
	Space    string    `json:"space"`
	ID       string    `json:"id"`
	Contract string    `json:"contract"`
	Operator string    `json:"operator"` // public key that signed the manifest
	Began    time.Time `json:"began"`    // the backup has everything that the space had at this time
	Ended    time.Time `json:"ended"`
	Accounts []Account `json:"accounts"`
	Parts    []Part    `json:"parts"`

	InAgent []AgentKey `json:"in_agent,omitempty"`
}

// AgentKey is a key that stays in an ssh-agent, and so is not in the backup.
type AgentKey struct {
	Role        string `json:"role"`
	Key         string `json:"key"`
	Fingerprint string `json:"fingerprint"`
}

func (m Manifest) schema() string {
	if len(m.InAgent) > 0 {
		return agentSchema
	}
	return Schema
}

// Account is an account of the space.
type Account struct {
	Name    string   `json:"name"`
	Key     string   `json:"key"` // a public key
	Streams []Stream `json:"streams"`
}

// Stream is the state of a stream or bucket in the backup.
type Stream struct {
	Name     string `json:"name"`
	Messages uint64 `json:"messages"`
	Bytes    uint64 `json:"bytes"`
	FirstSeq uint64 `json:"first_seq"`
	LastSeq  uint64 `json:"last_seq"`
	Durables int    `json:"durables"`

	InMemory bool `json:"-"` // known only to the run that makes the backup
}

// Part is one encrypted file. Its sizes and digests describe the encrypted bytes.
type Part struct {
	Name   string `json:"name"`
	Size   int64  `json:"size"`
	Digest string `json:"sha256"`
	// The age header determines the key that decrypts the rest. Its digest is checked on reading, so a part that was replaced after Verify
	// yields no data.
	HeaderSize   int64  `json:"header_size"`
	HeaderDigest string `json:"header_sha256"`
}

// Signer is the key of an operator.
type Signer interface {
	PublicKey() (string, error)
	Sign(data []byte) ([]byte, error)
}

// signed returns the bytes to sign. The schema prefix keeps the signature from being valid for any other kind of document.
func signed(schema string, body []byte) []byte {
	if schema == agentSchema {
		sum := sha512.Sum512(body)
		body = sum[:]
	}
	return append([]byte(schema+"\n"), body...)
}

func envelope(schema string, body, signature []byte) []byte {
	return fmt.Appendf(nil, "{\"schema\": %q,\n\"signature\": %q,\n\"manifest\": %s}\n", schema, base64.StdEncoding.EncodeToString(signature), body)
}

func (m Manifest) encode(signer Signer) ([]byte, error) {
	body, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return nil, err
	}
	signature, err := signer.Sign(signed(m.schema(), body))
	return envelope(m.schema(), body, signature), err
}

// decode parses a manifest file. It fails unless the file is exactly as encode writes it, has its operator's signature, and passes check.
func decode(data []byte) (m Manifest, err error) {
	var file struct {
		Schema    string
		Signature []byte
		Manifest  json.RawMessage
	}
	if len(data) > maxManifest {
		return m, fmt.Errorf("the manifest is larger than %d bytes", maxManifest)
	}
	err = json.Unmarshal(data, &file)
	if file.Schema != "" && file.Schema != Schema && file.Schema != agentSchema {
		return m, fmt.Errorf("%w: %.60q instead of %q", errVersion, file.Schema, Schema)
	}
	if err != nil || json.Unmarshal(file.Manifest, &m) != nil || !bytes.Equal(data, envelope(m.schema(), file.Manifest, file.Signature)) {
		return m, errors.New("the manifest is truncated or was changed")
	}
	key, err := nkeys.FromPublicKey(m.Operator)
	if err != nil || !nkeys.IsValidPublicOperatorKey(m.Operator) || len(m.Operator) != publicKeyLength ||
		key.Verify(signed(m.schema(), file.Manifest), file.Signature) != nil {
		return m, errors.New("the manifest was changed: it does not have the signature of its operator")
	}
	return m, m.check()
}

var errVersion = errors.New("it has another format")

// check rejects unsafe names and sizes. A valid signature is not enough, because an attacker can sign with an operator key of their own.
func (m Manifest) check() error {
	names := []string{m.Contract}
	for _, a := range m.Accounts {
		names = append(names, a.Name, a.Key)
		for _, s := range a.Streams {
			names = append(names, s.Name)
		}
	}
	for _, k := range m.InAgent {
		names = append(names, k.Role, k.Key, k.Fingerprint)
	}
	for _, name := range names {
		if strings.ContainsFunc(name, unicode.IsControl) {
			return fmt.Errorf("the name %.80q has a control character", name)
		}
	}
	seen := map[string]bool{}
	for _, p := range m.Parts {
		switch {
		case !fs.ValidPath(p.Name) || strings.Contains(p.Name, `\`):
			return fmt.Errorf("the name of part %.80q leads out of its folder", p.Name)
		case seen[p.Name]:
			return fmt.Errorf("part %.80q is listed twice", p.Name)
		case p.HeaderSize <= 0 || p.HeaderSize > min(p.Size, maxHeader):
			return fmt.Errorf("part %.80q has a header of %d bytes", p.Name, p.HeaderSize)
		}
		seen[p.Name] = true
	}
	return nil
}
