package backup

import (
	"crypto/ecdh"
	"encoding/base64"
	"fmt"

	"filippo.io/age"
	"filippo.io/age/tag"
	"filippo.io/hpke"
	"filippo.io/nistec"
)

// taggedRecipient is a key in a hardware token. From version 1.4 on, age writes a new type of stanza for it, which an older plug-in skips. The
// user would notice that only at a restore, so the file also gets a stanza of the earlier type.
type taggedRecipient struct{ key *tag.Recipient }

func parseTagged(text string) (age.Recipient, error) {
	//lint:ignore SA1019 users have such keys
	key, err := tag.ParseRecipient(text)
	return taggedRecipient{key}, err
}

// Wrap implements age.Recipient.
func (r taggedRecipient) Wrap(fileKey []byte) ([]*age.Stanza, error) {
	stanzas, _, err := r.WrapWithLabels(fileKey)
	return stanzas, err
}

// WrapWithLabels implements age.RecipientWithLabels.
func (r taggedRecipient) WrapWithLabels(fileKey []byte) ([]*age.Stanza, []string, error) {
	stanzas, labels, err := r.key.WrapWithLabels(fileKey)
	if err != nil {
		return nil, nil, err
	}
	earlier, err := r.earlierStanza(fileKey)
	if err != nil {
		return nil, nil, fmt.Errorf("recipient with a tag: %w", err)
	}
	return append(stanzas, earlier), labels, nil
}

// earlierStanza follows "The tagged recipient types" in the specification of age.
func (r taggedRecipient) earlierStanza(fileKey []byte) (*age.Stanza, error) {
	kind, public, err := r.publicKey()
	if err != nil {
		return nil, err
	}
	encapsulated, sender, err := hpke.NewSender(public, hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), []byte("age-encryption.org/"+kind))
	if err != nil {
		return nil, err
	}
	body, err := sender.Seal(nil, fileKey)
	if err != nil {
		return nil, err
	}
	keyTag, err := r.key.Tag(encapsulated)
	encode := base64.RawStdEncoding.EncodeToString
	return &age.Stanza{Type: kind, Args: []string{encode(keyTag), encode(encapsulated)}, Body: body}, err
}

// publicKey returns the name of the earlier stanza type, and the recipient's key for HPKE.
func (r taggedRecipient) publicKey() (kind string, public hpke.PublicKey, err error) {
	if r.key.Hybrid() {
		public, err = hpke.MLKEM768P256().NewPublicKey(r.key.Bytes())
		return "mlkem768p256tag", public, err
	}
	point, err := nistec.NewP256Point().SetBytes(r.key.Bytes()) // the point is compressed
	if err != nil {
		return "", nil, err
	}
	public, err = hpke.DHKEM(ecdh.P256()).NewPublicKey(point.Bytes())
	return "p256tag", public, err
}
