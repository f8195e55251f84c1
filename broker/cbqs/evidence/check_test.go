package evidence_test

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/cotalctl/cotalctl/broker/cbqs/evidence"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

var (
	stream   = cbqs.ID{1}
	provider = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, 32))
	stranger = ed25519.NewKeyFromSeed(bytes.Repeat([]byte{2}, 32))
)

func snapshot() *cbqs.Snapshot {
	return &cbqs.Snapshot{Height: 100, Stream: cbqs.Stream{StreamID: stream}, Provider: cbqs.Provider{SigningKey: cbqs.KeyOf(provider)}}
}

// A history has a record for each letter, and a batch for each word.
type history struct {
	receipts []*evidence.Receipt
	payloads string
}

func signed(key ed25519.PrivateKey, words string) (h history) {
	previous := cbqs.Genesis(cbqs.ID{}, stream)
	for i, word := range strings.Fields(words) {
		var digests []cbqs.ID
		for _, letter := range []byte(word) {
			digests = append(digests, cbqs.RecordDigest(cbqs.RecordHeader{StreamID: stream}, []byte{letter}))
		}
		r := cbqs.Receipt{
			StreamID: stream, FirstSequence: uint64(len(h.payloads) + 1), LastSequence: uint64(len(h.payloads) + len(word)),
			RecordsDigest: cbqs.RecordsDigest(digests), PreviousCheckpoint: previous, SnapshotHeight: uint64(10 * (i + 1)),
		}
		r.Sign(key)
		previous, h.receipts, h.payloads = r.ID(), append(h.receipts, &evidence.Receipt{Receipt: r}), h.payloads+word
	}
	return h
}

func text(r *evidence.Receipt) []byte {
	data, _ := r.MarshalText()
	return data
}

// file builds an evidence file without using the package's writer. In the plan, R2 is the second receipt, 5 the fifth record, and F5 a
// floor.
func (h history) file(header, plan string) string {
	out := fmt.Sprintf(`{"schema":"cotalctl/cbqs-evidence/v1","stream":"%s",%s}`+"\n", stream, header)
	for word := range strings.FieldsSeq(plan) {
		var n int
		fmt.Sscan(strings.TrimLeft(word, "RF"), &n)
		switch {
		case word == "end":
			out += `{"end":true}`
		case n == 0:
			out += word
		case word[0] == 'R':
			out += fmt.Sprintf(`{"receipt":"%s"}`, text(h.receipts[n-1]))
		case word[0] == 'F':
			out += fmt.Sprintf(`{"floor":"%d"}`, n)
		default:
			out += fmt.Sprintf(`{"record":{"sequence":"%d","lane":"0","payload":"%s"}}`, n, base64.StdEncoding.EncodeToString([]byte{h.payloads[n-1]}))
		}
		out += "\n"
	}
	return out
}

func summary(r *evidence.Result) string {
	parts := []string{string(r.Verdict), string(r.Blame), fmt.Sprintf("records=%d", r.Records)}
	if r.Anchored {
		parts = append(parts, "anchored")
	}
	if len(r.Proof) > 0 {
		parts = append(parts, fmt.Sprintf("proof=%d", len(r.Proof)))
	}
	for _, gap := range r.Gaps {
		parts = append(parts, fmt.Sprintf("%d-%d:%s", gap.First, gap.Last, gap.Cause))
	}
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), " ")
}

const whole = "R1 1 2 R2 3 4 5 R3 6 7 end"

func floor(n int) string { return fmt.Sprintf(`"from":"1","floor":"%d"`, n) }

func after(r *evidence.Receipt) string {
	return fmt.Sprintf(`"from":"%d","floor":"1","anchor":"%s"`, r.LastSequence+1, text(r))
}

func TestCheck(t *testing.T) {
	t.Parallel()
	h, fork, forged := signed(provider, "ab cde fg"), signed(provider, "ab cdX fg"), signed(stranger, "ab cde fg")
	changed := history{h.receipts, "abcdXfg"}
	anchor := func(n int) evidence.Options { return evidence.Options{Anchor: h.receipts[n-1]} }
	none := evidence.Options{}
	for _, c := range []struct {
		name, file string
		o          evidence.Options
		want       string
	}{
		{"whole", h.file(floor(1), whole), none, "valid records=7"},
		{"empty", h.file(floor(1), "end"), none, "unverifiable records=0"},
		{"a changed record", changed.file(floor(1), whole), none, "invalid source records=2"},
		{"a forged receipt", forged.file(floor(1), whole), none, "invalid source records=0"},
		{"a missing record", h.file(floor(1), "R1 1 2 R2 3 5 R3 6 7 end"), none, "invalid source records=2"},
		{"a missing last record", h.file(floor(1), "R1 1 end"), none, "invalid source records=0"},
		{"a missing batch", h.file(floor(1), "R1 1 2 R3 6 7 end"), none, "invalid source records=2"},
		{"a missing start", h.file(floor(2), "R2 3 4 5 end"), none, "invalid source records=0"},
		{"cut off", h.file(floor(1), "R1 1 2"), none, "invalid source records=2"},
		{"junk", h.file(floor(1), "R1 1 2 {} end"), none, "invalid source records=2"},
		{"a long line", h.file(floor(1), "R1 1 2 "+strings.Repeat("x", 2<<20+1)), none, "invalid source records=2"},
		{"more after the end", h.file(floor(1), "R1 1 2 end R2"), none, "invalid source records=2"},
		{"a record first", h.file(floor(1), "1 end"), none, "invalid source records=0"},

		{"no records", h.file(floor(1), "R1 R2 R3 end"), none, "unverifiable records=0 1-7:not_fetched"},
		{"some records", h.file(floor(1), "R1 1 2 R2 R3 6 7 end"), none, "unverifiable records=4 3-5:not_fetched"},
		{"receipts only", h.file(floor(1), "R1 R2 R3 end"), evidence.Options{ReceiptsOnly: true}, "valid records=0 1-7:not_fetched"},
		{"a seam", h.file(floor(3), "R2 3 4 5 R3 6 7 end"), none, "valid records=5 1-2:not_retained"},
		{"a floor in a batch", h.file(floor(4), "R2 R3 6 7 end"), none, "valid records=2 1-3:not_retained 4-5:split_batch"},
		{"a floor that hides all", h.file(floor(99), "R1 R2 R3 end"), none, "unverifiable records=0 1-7:not_retained"},
		{"a floor that moves", h.file(floor(1), "R1 1 2 R2 3 F5 R3 6 7 end"), none, "valid records=4 3-4:not_retained 5-5:split_batch"},
		{"a floor that excuses nothing", h.file(floor(1), "R1 1 2 R2 3 F4 R3 6 7 end"), none, "invalid source records=2"},

		{"through the anchor", h.file(floor(1), whole), anchor(2), "valid records=7 anchored"},
		{"anchor at the seam", h.file(floor(6), "R3 6 7 end"), anchor(2), "valid records=2 anchored 1-5:not_retained"},
		{"anchor before the seam", h.file(floor(6), "R3 6 7 end"), anchor(1), "unverifiable records=2 1-5:not_retained"},
		{"after the anchor", h.file(after(h.receipts[1]), "R3 6 7 end"), anchor(2), "valid records=2 anchored 1-5:before_anchor"},
		{"withheld after the anchor", h.file(after(h.receipts[0]), "R3 6 7 end"), anchor(1), "invalid source records=0"},
		{"a fork", fork.file(floor(1), whole), anchor(2), "invalid provider records=2 proof=2"},
		{"a fork at the seam", fork.file(floor(6), "R3 6 7 end"), anchor(2), "invalid provider records=0 proof=2"},
		{"a fork in one file", fork.file(after(h.receipts[1]), "R3 6 7 end"), none, "invalid provider records=0 proof=2"},
		{"other batches", signed(provider, "abcdefg").file(floor(1), "R1 end"), anchor(2), "invalid provider records=0 proof=2"},
		{"a forged anchor frames nobody", fork.file(after(forged.receipts[1]), "R3 6 7 end"), none, "invalid source records=0"},
		{"rolled back", h.file(floor(1), "R1 1 2 end"), anchor(2), "invalid source records=2"},
		{"wiped", h.file(floor(1), "end"), anchor(2), "invalid source records=0"},
		{"all expired", h.file(floor(8), "end"), anchor(3), "unverifiable records=0"},
	} {
		got, err := evidence.Check(strings.NewReader(c.file), snapshot(), c.o)
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		if diff := cmp.Diff(c.want, summary(got)); diff != "" {
			t.Errorf("%s: %s\n%s", c.name, got.Reason, diff)
		}
		if valid := got.Verdict == cbqs.Valid; valid != (got.Latest != nil) || valid != (got.Reason == "") {
			t.Errorf("%s: %s has the reason %q and the anchor %v", c.name, got.Verdict, got.Reason, got.Latest)
		}
	}
}

func TestKeyThatTheChainForgot(t *testing.T) {
	t.Parallel()
	h, fork := signed(provider, "ab cde fg"), signed(provider, "ab cdX fg")
	s := snapshot()
	s.Provider.SigningKeySince = 25
	for want, file := range map[string]string{
		"unverifiable records=7 anchored": h.file(floor(1), whole),
		"invalid unknown records=2":       fork.file(floor(1), whole),
		"invalid unknown records=0":       fork.file(floor(6), "R3 6 7 end"),
	} {
		got, err := evidence.Check(strings.NewReader(file), s, evidence.Options{Anchor: h.receipts[1]})
		if err != nil {
			t.Fatal(err)
		}
		if got.Gaps = nil; summary(got) != want {
			t.Errorf("got %s, want %s", summary(got), want)
		}
	}
}

func TestAFileAsWindowsSavesIt(t *testing.T) {
	t.Parallel()
	file := strings.ReplaceAll(signed(provider, "ab cde fg").file(floor(1), whole)+"\n\n", "\n", "\r\n")
	for _, e := range []encoding.Encoding{unicode.UTF8, unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		for tail, want := range map[string]cbqs.Verdict{"": cbqs.Valid, `{"end":true}`: cbqs.Invalid} {
			text, _ := e.NewEncoder().String(file + tail)
			if got, err := evidence.Check(strings.NewReader(text), snapshot(), evidence.Options{}); err != nil || got.Verdict != want {
				t.Errorf("%v, then %q: got %+v, %v, want %v", e, tail, got, err, want)
			}
		}
	}
}

func TestCannotJudge(t *testing.T) {
	t.Parallel()
	file := signed(provider, "ab cde fg").file(floor(1), whole)
	other := snapshot()
	other.Stream.StreamID[1]++
	for name, c := range map[string]struct {
		file io.Reader
		s    *cbqs.Snapshot
		o    evidence.Options
	}{
		"empty":           {file: strings.NewReader(""), s: snapshot()},
		"another version": {file: strings.NewReader(strings.Replace(file, "/v1", "/v2", 1)), s: snapshot()},
		"another stream":  {file: strings.NewReader(file), s: other},
		"a forged anchor": {strings.NewReader(file), snapshot(), evidence.Options{Anchor: signed(stranger, "ab").receipts[0]}},
		"a failing disk":  {file: io.MultiReader(strings.NewReader(file[:300]), iotest.ErrReader(errors.New("disk"))), s: snapshot()},
	} {
		if got, err := evidence.Check(c.file, c.s, c.o); err == nil {
			t.Errorf("%s: got %s, want an error", name, summary(got))
		}
	}
}

// FuzzCheck checks that edited evidence never blames an honest provider, and never validates records that the provider did not sign.
func FuzzCheck(f *testing.F) {
	h := signed(provider, "ab cde fg")
	f.Add(h.file(floor(1), whole))
	f.Add(h.file(after(h.receipts[0]), "R2 3 F5 R3 6 7 end"))
	f.Add(h.file(after(h.receipts[2]), "R3 R1 R2 end"))
	f.Fuzz(func(t *testing.T, file string) {
		got, err := evidence.Check(strings.NewReader(file), snapshot(), evidence.Options{})
		if err == nil && (got.Blame == cbqs.BlameProvider || got.Verdict == cbqs.Valid && (got.Records == 0 || got.Last > 7)) {
			t.Error(summary(got), got.Reason)
		}
	})
}
