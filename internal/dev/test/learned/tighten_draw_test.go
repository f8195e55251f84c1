//go:build integration

package learned_test

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
)

// step is one thing that a client does. In hear it gets a message, and in answer it replies to the last one.
type step struct{ verb, subject, queue, reply, body string }

// habits are what a program does in every run, written like [operations]. <id>, <nuid> and <inbox> are new in each run.
var habits = [][]string{
	{"pub <family>.<word>", "pub <family>.<id>.<word>", "pub <family>.<word>.<id>", "pub <family>.17.<word>", "pub <family>",
		"req <family>.<word>", "req <family>.<word>.<id>", "req $SYS.REQ.USER.INFO"},
	{"sub <family>.<wide>", "sub <family>.<wide> <queue>", "sub <family>.<id>.<wide>", "sub <family>.<word>.<id>", "sub <family>.17.>",
		"serve <family>.<wide>", "serve <family>.<wide> <queue>", "serve <family>.<word>.<id> <queue>"},
	{"req $JS.API.INFO", "req $JS.API.STREAM.LIST",
		"req $JS.API.STREAM.INFO.<stream>", "req $JS.API.STREAM.PURGE.<stream>", "req $JS.API.STREAM.MSG.GET.<stream>",
		`req $JS.API.STREAM.CREATE.<stream> {"name":"<stream>","subjects":["<stored>.>"]}; req <stored>.<id>`,
		`req $JS.API.CONSUMER.CREATE.<stream> {"config":{"deliver_subject":"_INBOX.<nuid>"}}; sub _INBOX.<nuid>`,
		`req $JS.API.CONSUMER.CREATE.<stream>.<nuid>.<stored>.<wide> {"config":{"name":"<nuid>","filter_subject":"<stored>.<wide>"}}; ` +
			"req $JS.API.CONSUMER.MSG.NEXT.<stream>.<nuid>; req $JS.API.CONSUMER.DELETE.<stream>.<nuid>",
		`req $JS.API.CONSUMER.CREATE.<stream>.w.<stored>.a {"config":{"durable_name":"w","filter_subject":"<stored>.a"}}; ` +
			"req $JS.API.CONSUMER.MSG.NEXT.<stream>.w; pub $JS.ACK.<stream>.w.1.<run>.<run>.1.0",
		`req $JS.API.CONSUMER.DURABLE.CREATE.<stream>.<id> {"config":{"durable_name":"<id>"}}; ` +
			"req $JS.API.CONSUMER.MSG.NEXT.<stream>.<id>; pub $JS.ACK.<stream>.<id>.1.<run>.1.1.0",
		"req $JS.API.CONSUMER.INFO.<stream>.old; req $JS.API.CONSUMER.MSG.NEXT.<stream>.old; pub $JS.ACK.<stream>.old.1.<run>.<run>.1.0"},
	{"req $JS.API.STREAM.INFO.KV_<bucket>; req $KV.<bucket>.<word>", "req $KV.<bucket>.<word>.<id>", "req $KV.<bucket>.<id>",
		"req $JS.API.DIRECT.GET.KV_<bucket>.$KV.<bucket>.<word>.<id>", `req $JS.API.STREAM.CREATE.KV_<bucket> {"name":"KV_<bucket>"}`,
		`req $JS.API.CONSUMER.CREATE.KV_<bucket>.<nuid>.$KV.<bucket>.<wide> {"config":{"name":"<nuid>"}}`,
		"req $JS.API.STREAM.INFO.OBJ_o; req $O.o.C.<nuid>; req $O.o.M.<id>",
		`req $JS.API.DIRECT.GET.OBJ_o.$O.o.M.bw==; req $JS.API.CONSUMER.CREATE.OBJ_o.<nuid>.$O.o.C.<nuid> {"config":{"name":"<nuid>"}}`},
}

func (d drawer) letters(from string, n int) string {
	text := make([]byte, n)
	for i := range text {
		text[i] = from[d.IntN(len(from))]
	}
	return string(text)
}

func (d drawer) nuid() string {
	return nuid[:12] + d.letters("ABCDEFGHJKLMabcdefghjklm0123456789", 10)
}

// id differs from run to run. Most forms do not look like an id.
func (d drawer) id(form, run int) string {
	word := d.letters("bdgklmnpst", 4) + string(rune('a'+run))
	return []string{word, "job-" + word, fmt.Sprint(1000*(run+1) + d.IntN(1000)), d.nuid()}[form%4]
}

func (d drawer) family(shared string) string {
	return shared + d.pick("orders", "orders", "tenant", "jobs")
}
func (d drawer) wide() string { return d.pick("a", "b", "a.b", "*", ">", "a.>", "a.*", "*.b") }

// runs returns n runs of one program, whose own subjects begin with shared.
func (d drawer) runs(n int, shared string) [][]step {
	prefix := d.pick("_INBOX", "_INBOX", "_INBOX", "_INBOX_app")
	program := []string{"sub <inbox>.*"}
	for range 2 + d.IntN(5) {
		stream := d.pick("S", "S", "T")
		fixed := strings.NewReplacer("<family>", d.family(shared), "<word>", d.pick("a", "b", "a.b"), "<wide>", d.wide(),
			"<queue>", d.pick("q", "q", "v1.a"), "<stream>", stream, "<stored>", shared+strings.ToLower(stream), "<bucket>", d.pick("b", "c"))
		program = append(program, fixed.Replace(d.pick(habits[d.IntN(len(habits))]...)))
	}
	form := d.IntN(4)
	runs := make([][]step, n)
	for run := range runs {
		inbox := prefix + "." + d.nuid()
		for i, habit := range program {
			fresh := strings.NewReplacer("<id>", d.id(form+i, run), "<nuid>", d.nuid(), "<inbox>", inbox, "<run>", fmt.Sprint(run+1))
			for text := range strings.SplitSeq(fresh.Replace(habit), "; ") {
				runs[run] = append(runs[run], d.steps(text, fmt.Sprint(inbox, ".", len(runs[run])))...)
			}
		}
	}
	return runs
}

func (d drawer) steps(text, reply string) []step {
	w := append(strings.Fields(text), "")
	sub := step{verb: "sub", subject: w[1], queue: w[2]}
	hear := step{verb: "hear", subject: filled(w[1], "a")}
	switch w[0] {
	case "pub":
		return []step{{verb: "pub", subject: w[1]}}
	case "req":
		return []step{{verb: "pub", subject: w[1], reply: reply, body: w[2]}}
	case "sub":
		return []step{sub, hear}
	}
	hear.reply = "_INBOX." + d.nuid() + ".r"
	return []step{sub, hear, {verb: "answer", subject: hear.reply}}
}

// filled replaces the wildcards of a pattern.
func filled(pattern, token string) string {
	return strings.NewReplacer("*", token, ">", token).Replace(pattern)
}

// traceOf returns what a server logs about a run, of which it allowed the steps in done.
func traceOf(number int, label string, run []step, done []bool) string {
	var log strings.Builder
	who := ""
	write := func(level, format string, args ...any) {
		fmt.Fprintf(&log, "[1] 2026/01/02 03:04:%02d.000006 [%s] 127.0.0.1:50000 - cid:%d - %s", number, level, number+5, who)
		fmt.Fprintf(&log, format+"\n", args...)
	}
	write("TRC", `<<- [CONNECT {"name":"app","lang":"go"}]`)
	who = fmt.Sprintf(`"v1.55.0:go:app" - %q - `, label)
	for i, s := range run {
		switch {
		case s.verb == "sub":
			write("TRC", "<<- [SUB %s %s %d]", s.subject, s.queue, i)
			if !done[i] && s.queue == "" {
				write("ERR", "Subscription Violation - Subject %q, SID %d", s.subject, i)
			} else if !done[i] {
				write("ERR", "Subscription Violation - Subject %q, Queue: %q, SID %d", s.subject, s.queue, i)
			}
		case s.verb == "hear" && done[i]:
			write("TRC", "->> [MSG %s %s 0]", s.subject, strings.TrimSpace(fmt.Sprint(i-1, " ", s.reply)))
		case s.verb == "pub", s.verb == "answer" && done[i-1]:
			write("TRC", "<<- [PUB %s %d]", strings.TrimSpace(s.subject+" "+s.reply), len(s.body))
			write("TRC", "<<- MSG_PAYLOAD: [%q]", s.body)
			if !done[i] {
				write("ERR", "Publish Violation - Subject %q", s.subject)
			}
		}
	}
	return log.String()
}

func (d drawer) permissions(shared string) (p jwt.Permissions) {
	if d.percent(8) {
		return p
	}
	own := func() string { return d.family(shared) + "." + d.pick(">", "17.>", "*.*", d.wide(), d.wide()) }
	queued := func() string { return own() + d.pick("", "", "", " q", " q", " other", " v1.*") }
	p.Pub.Allow = d.entries(75, 4, own, 35, "$JS.API.>", "$JS.>", "$JS.ACK.S.>", "$JS.API.CONSUMER.*.S.>", "$JS.API.STREAM.INFO.*",
		"$KV.b.>", "$KV.*.a.*", "$O.>", "_INBOX.>", shared+"s.*", shared+d.pick(">", "*.a", "*.*.b"))
	p.Pub.Deny = d.entries(45, 2, own, 12, "$JS.API.STREAM.PURGE.*", "$JS.API.STREAM.CREATE.>", "$JS.API.*.*.T.>", "$KV.b.a.>", "$SYS.>")
	p.Sub.Allow = d.entries(75, 5, queued, 60, d.pick("_INBOX.>", "_INBOX.>", "_INBOX.*.*"), "_INBOX_app.>",
		d.pick(">", shared+">", shared+"*.*", "> q", "$KV.b.>"))
	p.Sub.Deny = d.entries(45, 2, queued, 8, "$SYS.>", "> other", shared+"*.b")
	if d.percent(30) {
		p.Resp = &jwt.ResponsePermission{MaxMsgs: []int{0, 0, 1, 5, -1}[d.IntN(5)]}
		p.Resp.Expires = []time.Duration{0, 0, 90 * time.Second, time.Hour, -time.Second}[d.IntN(5)]
	}
	return p
}

// entries returns a list in percent of the cases. Unless it is empty, it has up to most drawn entries, and each percent of the others.
func (d drawer) entries(percent, most int, draw func() string, each int, others ...string) jwt.StringList {
	if !d.percent(percent) {
		return nil
	}
	if d.percent(7) {
		return jwt.StringList{}
	}
	list := jwt.StringList(slices.DeleteFunc(others, func(string) bool { return !d.percent(each) }))
	for range 1 + d.IntN(most) {
		list.Add(draw())
	}
	return list
}

func (d drawer) connectionTypes() []string {
	return strings.Fields(d.pick("", "", "", "", "STANDARD", "STANDARD WEBSOCKET", "STANDARD MQTT LEAFNODE"))
}
