package cbqs_test

import (
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

func TestSnapshotExample(t *testing.T) {
	var file struct{ Body json.RawMessage }
	load(t, "snapshot-example.json", &file)
	want := snapshot()
	want.Provider.SigningKeySince, want.Provider.PreviousSigningKey, want.Provider.PreviousSigningKeySince = 1, nil, 0
	want.Params.MaxAttempts = 3
	text := strings.NewReplacer("<name>", "max_attempts", "decimal string", "3").Replace(string(file.Body))
	for _, k := range []cbqs.Key{want.Stream.AdminKey, want.Provider.SigningKey} {
		text = strings.Replace(text, "0x01<32-byte ed25519 key>", k.String(), 1)
	}
	same(t, "example", want, must.Get(cbqs.ParseSnapshot([]byte(text))))
}

func TestSnapshotJSON(t *testing.T) {
	good := string(must.Get(json.Marshal(snapshot())))
	same(t, "round trip", snapshot(), must.Get(cbqs.ParseSnapshot([]byte(good))))
	for _, c := range []struct {
		old, new string
		ok       bool
	}{
		{`"h_snapshot"`, `"later":1,"h_snapshot"`, true},
		{`"account":`, `"account":null,"was":`, true},
		{`"1000000000000"`, `"340282366920938463463374607431768211455"`, true},
		{`"1000000000000"`, `"340282366920938463463374607431768211456"`, false},
		{`"1000000000000"`, `"-1"`, false},
		{`"1000000000000"`, `"01"`, false},
		{`"1000000000000"`, `1`, false},
		{`"h_snapshot"`, `"h_snapshot":1,"h_snapshot"`, false},
		{`"h_snapshot"`, strings.Repeat(" ", cbqs.MaxSnapshotBytes) + `"h_snapshot"`, false},
		{`"suspended"`, `"Suspended"`, false},
		{`"authorization_generation":2`, `"authorization_generation":null`, false},
		{`"params"`, `"other"`, false},
		{`"Active"`, `"Paused"`, false},
		{`"admin_key":"0x01`, `"admin_key":"0x02`, false},
		{`"0x11`, `"0x`, false},
		{`"0xb2`, `"0xb3`, false},
		{`"0xc1`, `"0xc2`, false},
		{`wss:`, `ws:`, false},
		{`"cbqs.max_attempts":"10"`, `"cbqs.max_attempts":"0"`, false},
		{`"cbqs.max_attempts":"10"`, `"cbqs.max_attempts":"ten"`, false},
		{`"cbqs.max_attempts"`, `"cbqs.other"`, false},
		{good, `null`, false},
	} {
		if _, err := cbqs.ParseSnapshot([]byte(strings.Replace(good, c.old, c.new, 1))); (err == nil) != c.ok {
			t.Errorf("%.40s as %.60s: got %v, want accepted = %t", c.old, c.new, err, c.ok)
		}
	}
}

func FuzzSnapshot(f *testing.F) {
	f.Add(must.Get(json.Marshal(snapshot())))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := cbqs.ParseSnapshot(b); err == nil {
			same(t, "round trip", s, must.Get(cbqs.ParseSnapshot(must.Get(json.Marshal(s)))))
		}
	})
}

func TestSnapshotAge(t *testing.T) {
	for height, want := range map[u64]cbqs.Code{0: 0, 1300: 0, 1301: cbqs.ChainStateStale, 1000 + 86_400: cbqs.ChainStateStale} {
		hasCode(t, "age", want, snapshot().CheckAge(height))
	}
}

func TestServiceable(t *testing.T) {
	most := cbqs.Amount{Hi: math.MaxUint64, Lo: math.MaxUint64}
	for name, c := range map[string]struct {
		account *cbqs.Account
		want    cbqs.Code
	}{
		"just enough":    {&cbqs.Account{Balance: cbqs.Amount{Lo: 60}, RatePerBlock: cbqs.Amount{Lo: 3}, ActiveStreams: 2, LastSettledBlock: 990}, 0},
		"one short":      {&cbqs.Account{Balance: cbqs.Amount{Lo: 59}, RatePerBlock: cbqs.Amount{Lo: 3}, ActiveStreams: 2, LastSettledBlock: 990}, 3902},
		"suspended":      {&cbqs.Account{Balance: most, Suspended: true}, 3902},
		"overflow":       {&cbqs.Account{Balance: most, RatePerBlock: most, ActiveStreams: 2, LastSettledBlock: 999}, 3902},
		"early overflow": {&cbqs.Account{Balance: most, RatePerBlock: most}, 3902},
		"settled later":  {&cbqs.Account{Balance: most, LastSettledBlock: 1001}, 3902},
		"deleted":        {nil, 3902},
	} {
		hasCode(t, name, c.want, (&cbqs.Snapshot{Height: 1000, Account: c.account}).CheckAccount())
	}
}
