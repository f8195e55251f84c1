package wire

import "testing"

// The owner is in stored rows and credentials, so its derivation never changes.
func TestShortID(t *testing.T) {
	const owner = "u_sgznrlk6putna4rn6lhfzpq5mw"
	for short, full := range map[string]string{"alice": owner + ".alice", owner + ".bob": owner + ".bob", "local.alice": "local.alice"} {
		if FullID(short) != full || ShortID(full) != short {
			t.Errorf("%s: got %s and %s", short, FullID(short), ShortID(full))
		}
	}
}
