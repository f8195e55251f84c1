package journal_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cotal/journal"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const anActivation = `{"v":1,"kind":"activation","run":"r","n":0,"holder":"h","fencingToken":1,"epoch":1,"replayedTo":0,"at":1}`

func TestParseRecord(t *testing.T) {
	t.Parallel()
	for _, good := range []string{anActivation, stepOf("r", 0)} {
		ok(t, errOf(journal.ParseRecord([]byte(good))))
		for _, edit := range [][2]string{{`"v":1`, `"v":2`}, {`"kind":"`, `"kind":"x`}, {`"n":0,`, ``}, {`"n":0`, `"n":null`}, {`"n":0`, `"N":0`},
			{`"n":0`, `"n":-1`}, {`"n":0`, `"n":9007199254740992`}, {`{`, `{"n":0,`}, {`{`, `{"x":0,`}, {`{`, `{"entry":0,"holder":"",`}, {`{`, `{}{`}} {
			if bad := strings.Replace(good, edit[0], edit[1], 1); errOf(journal.ParseRecord([]byte(bad))) == nil {
				t.Errorf("accepted: %s", bad)
			}
		}
	}
}

// FuzzParseRecord checks that encoding/json finds exactly the fields of its kind in every accepted record.
func FuzzParseRecord(f *testing.F) {
	f.Add([]byte(anActivation))
	f.Add([]byte(stepOf("r", 1)))
	fields := map[string]string{journal.Activation: "at epoch fencingToken holder kind n replayedTo run v", journal.Step: "at entry kind n run v"}
	f.Fuzz(func(t *testing.T, data []byte) {
		record, err := journal.ParseRecord(data)
		if err != nil {
			return
		}
		var members map[string]raw
		ok(t, json.Unmarshal(data, &members))
		if got := strings.Join(slices.Sorted(maps.Keys(members)), " "); got != fields[record.Kind] || !bytes.Equal(members["entry"], record.Entry) {
			t.Errorf("%s with the fields %s and the entry %s", record.Kind, got, record.Entry)
		}
	})
}

func stepOf(run string, n int) string {
	return fmt.Sprintf(`{"v":1,"kind":"step","run":%q,"n":%d,"at":1,"entry":{}}`, run, n)
}

var ok = natstest.OK

type raw = json.RawMessage

func errOf[T any](_ T, err error) error { return err }
