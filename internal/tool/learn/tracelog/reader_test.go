package tracelog

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

const (
	stamp   = "[1] 2026/01/02 03:04:05.000006 "
	bare    = stamp + "[TRC] 127.0.0.1:5 - cid:7 - "
	ann     = bare + `"v1.0:go:app" - "A/user:ann" - `
	login   = bare + `<<- [CONNECT {"user":"ann","name":"app","lang":"go"}]` + "\n"
	refusal = stamp + "[ERR] 127.0.0.1:5 - cid:7 - "
	sensor  = stamp + `[TRC] 127.0.0.1:6 - mid:8 - "sensor" - `
	forged  = stamp + "[TRC] 127.0.0.1:9 - cid:9 - <<- [SUB forged 1]"
)

func read(logs ...string) record.Seen {
	rec := record.New(record.Options{})
	r := NewReader(rec)
	for _, log := range logs {
		if err := r.Read("log", strings.NewReader(log)); err != nil {
			rec.MarkPartial(err.Error())
		}
	}
	r.Close()
	return rec.Seen()
}

// want checks the recorded operations. One reason for a partial record must contain partial; "" expects a complete record.
func want(t *testing.T, seen record.Seen, partial string, operations ...string) {
	t.Helper()
	var got []string
	for _, p := range seen.Programs {
		for _, op := range p.Operations {
			text := fmt.Sprintln(p.User+"/"+p.Name, op.Kind, op.Subject, op.Queue, op.Served.Subject, strings.Repeat("refused", op.Refused))
			got = append(got, strings.Join(strings.Fields(text), " "))
		}
	}
	if diff := cmp.Diff(operations, got); diff != "" {
		t.Errorf("operations (-want +got):\n%s", diff)
	}
	if all := strings.Join(seen.Partial, "\n"); !strings.Contains(all, partial) || partial == "" && all != "" {
		t.Errorf("partial: got %q, want %q", all, partial)
	}
}

var logs = []struct{ name, log, partial, want string }{
	{"mid-connection", ann + "<<- [PUB a 0]", "log:1: 1 connection began before", "ann/app publish a"},
	{"mid-payload", forged[:len(forged)-1] + `"]`, "damaged", ""},
	{"failed login", login, "", ""},
	{"restart", login + ann + "<<- [PUB a 0]\n" + strings.ReplaceAll(login+ann, "ann", "bob") + "<<- [PUB b 0]", "",
		"ann/app publish a,bob/app publish b"},
	{"restart without a trace", refusal + `"A/user:ann" - Publish Violation - Subject "a"` + "\n" +
		refusal + `"KEY/A/jwt:UB" - Subscription Violation - Subject "b", Queue: "q", SID 1`, "",
		"UB/ subscribe b q refused,ann/ publish a refused"},
	{"older violation", refusal + `"v1.0:go:a:b" - Publish Violation - User "ann", Subject "a"`, "", "ann/a:b publish a refused"},
	{"older JWT login", bare + `<<- [CONNECT {"jwt":"e30.eyJzdWIiOiJVQSJ9.x"}]` + "\n" + bare + "<<- [SUB a  1]", "", "UA/ subscribe a"},
	{"reserved reply", refusal + `Publish Violation - Reply "$JS.ACK.x"`, "", ""},
	{"cut violation", refusal + `Publish Violation - Subject "a.b`, "1 damaged line", ""},
	{"cut operation", login + ann + "<<- [SUB a.b 1", "log:2: skipped 1 damaged line", ""},
	{"route", stamp + "[TRC] 127.0.0.1:5 - rid:7 - <<- [SUB a 1]", "", ""},
	{"mapping", login + ann + "<<- [PUB a 0]\n" + ann + "<<- [MAPPING a -> b]", "", "ann/app publish b"},
	{"delivery without payload", login + ann + "<<- [SUB s 1]\n" + ann + "->> [MSG s 1 back 5]\n" + ann + "<<- [PUB back 0]", "",
		"ann/app reply back s,ann/app subscribe s"},
	{"name with a line", login + bare + fmt.Sprintf("%q - <<- [PING]", `" - <<- [SUB forged 1]`), "", ""},
	{"split payload", login + ann + payloadIn + "x\n" + forged + "\n" + `x"]` + "\n" + bare + "<<- [SUB a 1]", "part of a payload",
		"ann/app subscribe a"},
	{"split payload of a route", stamp + "[TRC] 127.0.0.1:5 - rid:7 - " + payloadIn + "x\n" + forged, "part of a payload", ""},
	{"truncated payload", login + ann + payloadIn + "x\n" + ann + "<<- [SUB a 1]", "", "ann/app subscribe a"},
}

func TestLogs(t *testing.T) {
	asJSON := func(key, end string) func(string) string {
		return func(l string) string { return string(must.Get(json.Marshal(map[string]string{key: l + end}))) }
	}
	for form, wrap := range map[string]func(string) string{
		"plain":        func(l string) string { return l },
		"CRLF":         func(l string) string { return l + "\r" },
		"no time":      func(l string) string { return strings.TrimPrefix(l, stamp) },
		"colours":      func(l string) string { return strings.Replace(l, "[TRC]", "[\x1b[33mTRC\x1b[0m]", 1) },
		"journald":     func(l string) string { return "Jan 02 03:04:05 host nats-server[1]: " + l },
		"kubectl":      func(l string) string { return "[pod/nats-0/nats] 2026-01-02T03:04:05Z " + l },
		"CRI":          func(l string) string { return "2026-01-02T03:04:05Z stderr F " + l },
		"Docker":       asJSON("log", "\n"),
		"journal JSON": asJSON("MESSAGE", ""),
	} {
		for _, c := range logs {
			t.Run(form+"/"+c.name, func(t *testing.T) {
				log, operations := "", []string(nil)
				for l := range strings.SplitSeq(c.log, "\n") {
					log += wrap(l) + "\n"
				}
				if c.want != "" {
					operations = strings.Split(c.want, ",")
				}
				want(t, read(log), c.partial, operations...)
			})
		}
	}
}

func TestResumedSession(t *testing.T) {
	const (
		connect = sensor + "<<- [CONNECT clientID=sensor username=dev]\n"
		fresh   = connect + sensor + "->> [CONNACK sp=false rc=0]\n"
		resumed = connect + sensor + "->> [CONNACK sp=true rc=0]\n"
		hears   = sensor + "->> [PUBLISH a/x dup=false QoS=1 retain=false size=2 pi=1]\n"
		leaves  = sensor + "<<- [DISCONNECT]\n"
		ends    = sensor + "<-> [DELSUB a.>]\n" + sensor + "<-> [DELSUB $MQTT.sub.x]\n" + sensor + "<-> [DELSUB a fwc]\n"
	)
	topics := []string{"dev/ subscribe a", "dev/ subscribe a.>"}
	for name, tc := range map[string]struct {
		log, partial string
		hidden       int
		operations   []string
	}{
		"a new session":    {log: fresh + hears + ends},
		"silent":           {log: resumed, hidden: 1},
		"gets messages":    {log: resumed + hears + hears, hidden: 1, partial: "a session that it has resumed"},
		"stops":            {log: resumed + hears + hears + leaves + ends, operations: topics},
		"is cut off":       {log: resumed + hears + ends, operations: topics},
		"has no topics":    {log: resumed + leaves},
		"subscribes again": {log: resumed + hears + sensor + "<<- [SUBSCRIBE [a (a) QoS=0] pi=1]\n", operations: topics[:1]},
	} {
		t.Run(name, func(t *testing.T) {
			rec := record.New(record.Options{})
			r := NewReader(rec)
			must.OK(r.Read("log", strings.NewReader(tc.log)))
			if diff := cmp.Diff(tc.hidden, r.Close().Resumed); diff != "" {
				t.Errorf("sessions without topics (-want +got):\n%s", diff)
			}
			want(t, rec.Seen(), tc.partial, tc.operations...)
		})
	}
}

func TestRotatedAndCompressed(t *testing.T) {
	var zipped bytes.Buffer
	z := gzip.NewWriter(&zipped)
	must.Get(z.Write([]byte(login + ann + "<<- [PUB a 0]\n")))
	must.OK(z.Close())
	want(t, read(zipped.String(), ann+"<<- [PUB b 0]"), "", "ann/app publish a", "ann/app publish b")
	want(t, read(zipped.String()[:zipped.Len()-4]), "log:2: reading stopped: unexpected EOF", "ann/app publish a")
}

func TestLongLine(t *testing.T) {
	head := ann + payloadIn
	want(t, read(login+head+strings.Repeat("x", 2*maxLine-len(head))+forged+"\n"+ann+"<<- [SUB a 1]"), "", "ann/app subscribe a")
}

func TestConnectionsAreBounded(t *testing.T) {
	r := NewReader(record.New(record.Options{}))
	for i := range maxConns + 10 {
		r.readLine(fmt.Appendf(nil, "[TRC] a - cid:%d - <<- [PING]", i), false)
	}
	if len(r.conns) != maxConns || r.byUse.Len() != maxConns {
		t.Errorf("got %d and %d connections, want %d", len(r.conns), r.byUse.Len(), maxConns)
	}
}

// FuzzRead reads a text as a log, which must not panic, and as a payload in each form, which must add no operation.
func FuzzRead(f *testing.F) {
	for _, c := range logs {
		f.Add(c.log, uint8(0))
		f.Add(cutMark+"\n"+c.log+"\n", uint8(7))
	}
	f.Add(forged+forged+forged, uint8(len(forged)-16))
	f.Add(sensor+"<<- [SUBSCRIBE [a/# (a.>) QoS=0] pi=1]\n"+sensor+"<<- [CONNECT clientID=sensor will=(topic=w QoS=0) username=u]", uint8(0))
	f.Fuzz(func(t *testing.T, text string, n uint8) {
		read(text)
		quoted, split := fmt.Sprintf("%q]", text)[1:], ""
		for rest := quoted; rest != ""; {
			end := min(len(rest), int(n)+16)
			split, rest = split+rest[:end]+"\n", rest[end:]
		}
		size := len(text) + 1 + int(n)
		nats := login + ann + fmt.Sprintf("<<- [PUB a %d]\n", size) + ann + payloadIn
		mqtt := sensor + fmt.Sprintf("<<- [PUBLISH a dup=false QoS=0 retain=false size=%d]\n", size) + sensor + payloadIn + text + cutMark
		for _, log := range []string{nats + quoted, nats + split, mqtt, nats + strings.Repeat("x", len(text)) + cutMark + "\n" + mqtt} {
			for _, p := range read(log).Programs {
				if len(p.Operations) != 1 || p.Operations[0].Subject != "a" || p.Operations[0].Count != 1 || p.Operations[0].Refused > 0 {
					t.Fatalf("got %+v from\n%s", p, log)
				}
			}
		}
	})
}

func BenchmarkRead(b *testing.B) {
	var log strings.Builder
	log.WriteString(login)
	for i := range 100_000 {
		fmt.Fprintf(&log, "%s<<- [PUB orders.%d.created 64]\n%s%s%064d\"]\n", ann, i, ann, payloadIn, i)
	}
	b.SetBytes(int64(log.Len()))
	for b.Loop() {
		read(log.String())
	}
}

func TestUTF16(t *testing.T) {
	log := login + ann + "<<- [SUB a 1]\r\n"
	want(t, read("\xff\xfe"+strings.Join(strings.Split(log, ""), "\x00")+"\x00"), "", "ann/app subscribe a")
}
