package session

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestFramesHaveTheFormsOfTheText(t *testing.T) {
	for text, f := range map[string]Frame{
		`{"k":"data","b":"+/8="}`:             {Kind: Data, Data: []byte{0xfb, 0xff}},
		`{"k":"ready"}`:                       {Kind: Ready},
		`{"k":"resize","cols":80,"rows":24}`:  {Kind: Resize, Cols: 80, Rows: 24},
		`{"k":"end","reason":"process-exit"}`: {Kind: End, Reason: "process-exit"},
		`{"k":"drop","bytes":7}`:              {Kind: Drop, Bytes: 7},
	} {
		if written, _ := ep.Marshal(f); string(written) != text || !cmp.Equal(parseFrame([]byte(text)), f) {
			t.Errorf("%s is written as %s, and read as %+v", text, written, parseFrame([]byte(text)))
		}
	}
	for _, text := range []string{``, `[]`, `{`, `{"k":"bell"}`, `{"k":"data"}`, `{"k":"data","b":"-_8"}`, `{"k":"ready","b":"YQ=="}`,
		`{"k":"resize","cols":0,"rows":24}`, `{"k":"resize","cols":-1,"rows":24}`, `{"k":"resize","cols":1.5,"rows":24}`,
		`{"k":"end"}`, `{"k":"end","reason":"bored"}`, `{"k":"drop"}`, `{"k":"data","b":"` + strings.Repeat("AAAA", MaxData/3+1) + `"}`} {
		if f := parseFrame([]byte(text)); f.Kind != "" {
			t.Errorf("%.60s is read as a frame", text)
		}
	}
}

func TestInboxLosesNothingSilently(t *testing.T) {
	type message struct {
		frames, bytes uint64
		payload       string
	}
	const a, ready = `{"k":"data","b":"YQ=="}`, `{"k":"ready"}`
	data := Frame{Kind: Data, Data: []byte("a")}
	for name, c := range map[string]struct {
		sent []message
		want []Frame
	}{
		"in order":                {[]message{{1, 1, a}, {1, 1, ""}, {2, 1, ready}}, []Frame{data, {Kind: Ready}}},
		"a repetition":            {[]message{{1, 1, a}, {1, 1, a}}, []Frame{data}},
		"a bad frame":             {[]message{{1, 0, "junk"}, {2, 1, a}}, []Frame{data}},
		"a bad frame with data":   {[]message{{1, 5, "junk"}, {2, 6, a}}, []Frame{{Kind: Drop, Bytes: 5}, data}},
		"a lost frame":            {[]message{{2, 6, a}}, []Frame{{Kind: Drop, Bytes: 5}, data}},
		"a lost last frame":       {[]message{{1, 1, a}, {2, 4, ""}}, []Frame{data, {Kind: Drop, Bytes: 3}}},
		"a lost resize":           {[]message{{2, 1, a}}, []Frame{{Kind: Drop}, data}},
		"the sender's drop frame": {[]message{{1, 9, `{"k":"drop","bytes":9}`}, {2, 10, a}}, []Frame{{Kind: Drop, Bytes: 9}, data}},
		"beyond the window":       {[]message{{1, 1, a}, {2, 2, a}, {3, 3, a}, {4, 4, a}}, []Frame{data, data, {Kind: Drop, Bytes: 2}}},
	} {
		in := inbox{window: 2}
		for _, m := range c.sent {
			in.add(count{m.frames, m.bytes}, []byte(m.payload))
		}
		var got []Frame
		for f, ok := in.pop(); ok; f, ok = in.pop() {
			got = append(got, f)
		}
		if diff := cmp.Diff(c.want, got); diff != "" || in.taken() != c.sent[len(c.sent)-1].frames {
			t.Errorf("%s: %d taken\n%s", name, in.taken(), diff)
		}
	}
}
