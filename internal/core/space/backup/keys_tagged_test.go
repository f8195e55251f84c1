package backup

import (
	"crypto/ecdh"
	"encoding/base64"
	"testing"

	"filippo.io/age"
	"filippo.io/age/plugin"
	"filippo.io/hpke"
	"filippo.io/nistec"
	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// A plug-in of age 1.3 knows only the second stanza. Each must open as the specification says.
func TestTaggedRecipientHasBothStanzas(t *testing.T) {
	fileKey := []byte("sixteen bytes ..")
	for _, tt := range []struct {
		name   string
		kem    hpke.KEM
		types  []string
		labels []string
	}{
		{"tag", hpke.DHKEM(ecdh.P256()), []string{"p256tagv2", "p256tag"}, nil},
		{"tagpq", hpke.MLKEM768P256(), []string{"mlkem768p256tagv2", "mlkem768p256tag"}, []string{"postquantum"}},
	} {
		private := must.Get(tt.kem.GenerateKey())
		public := private.PublicKey().Bytes()
		if tt.labels == nil {
			public = must.Get(nistec.NewP256Point().SetBytes(public)).BytesCompressed()
		}
		recipient := must.Get(parseRecipient(t.Context(), plugin.EncodeRecipient(tt.name, public)))
		stanzas, labels, err := recipient.(age.RecipientWithLabels).WrapWithLabels(fileKey)
		ok(t, err)
		var opened []string
		for _, s := range stanzas {
			encapsulated := must.Get(base64.RawStdEncoding.DecodeString(s.Args[1]))
			info := []byte("age-encryption.org/" + s.Type)
			r := must.Get(hpke.NewRecipient(encapsulated, private, hpke.HKDFSHA256(), hpke.ChaCha20Poly1305(), info))
			if string(must.Get(r.Open(nil, s.Body))) == string(fileKey) {
				opened = append(opened, s.Type)
			}
		}
		if diff := cmp.Diff([][]string{tt.types, tt.labels}, [][]string{opened, labels}); diff != "" {
			t.Errorf("%s: stanzas and labels (-want +got):\n%s", tt.name, diff)
		}
	}
}
