package learn

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRootOf(t *testing.T) {
	// A mention is WHO=SUBJECT. The recording has no name.
	for name, tc := range map[string]struct{ mentions, want string }{
		"nothing":                    {"", ""},
		"one subject":                {"=acme.orders.new", ""},
		"one family":                 {"=orders.new,=orders.paid", ""},
		"two recorded families":      {"=acme.orders.new,=acme.mail.sent", "acme"},
		"two stated families":        {"a=acme.orders.>,stream M=acme.mail.>", "acme"},
		"one stated, one recorded":   {"a=acme.orders.>,=acme.mail.sent", "acme"},
		"two tokens":                 {"=com.acme.orders.new,=com.acme.mail.sent", "com.acme"},
		"two thirds":                 {"a=acme.orders.>,b=acme.mail.>,c=news.>", "acme"},
		"half":                       {"a=acme.orders.>,b=acme.mail.>,c=news.>,d=logs.>", ""},
		"words with digits":          {"=orders.a1.new,=orders.b2.paid", ""},
		"words with the same ending": {"=orders.ann.new,=orders.bob.new", ""},
		"a wildcard":                 {"a=orders.*.new,b=orders.eu.paid", ""},
		"all of two profiles":        {"a=acme.>,b=acme.>,=acme.orders.new", "acme"},
		"all of one profile":         {"a=acme.>,=acme.web.sync", "acme"},
		"the family of a stream":     {"stream O=acme.orders.>,=acme.orders.new", "acme"},
		"an id beside a deny":        {"a=acme.>,a=acme.posts.private.>,=acme.posts.kpynfhf.added", "acme"},
		"all of a profile's stream":  {"a=orders.>,stream O=orders.>,=orders.eu.new", ""},
	} {
		t.Run(name, func(t *testing.T) {
			var all []mention
			for text := range strings.SplitSeq(tc.mentions, ",") {
				if by, subj, ok := strings.Cut(text, "="); ok {
					all = append(all, mention{by, strings.Split(subj, ".")})
				}
			}
			if diff := cmp.Diff(tc.want, strings.Join(rootOf(all), ".")); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestFamily(t *testing.T) {
	p := &program{root: []string{"acme"}, stated: map[string]bool{"s3": true}}
	for subj, want := range map[string][]string{
		"orders.eu.new":        {"orders.>"},
		"orders":               {"orders", "orders.>"},
		"acme.orders.new":      {"acme.orders.>"},
		"acme.orders":          {"acme.orders", "acme.orders.>"},
		"acme.*.orders.new":    {"acme.*.orders.>"},
		"acme.*":               {"acme.*"},
		"acme":                 {"acme"},
		"acme.>":               {"acme.>"},
		"acme.t17.orders.new":  {"acme.*.orders.>"},
		"acme.17":              {"acme.*"},
		"acme.s3.put":          {"acme.s3.>"},
		"*.orders.new":         {"*.orders.new"},
		">":                    {">"},
		"/.plant.temp":         {"/.plant.>"},
		"$SRV.INFO.a":          {"$SRV.>"},
		"$JS.API.INFO":         {"$JS.API.INFO"},
		"$KV.b.k":              {"$KV.b.k"},
		"$SYS.REQ.SERVER.PING": {"$SYS.REQ.SERVER.PING"},
	} {
		if diff := cmp.Diff(want, p.family(subj)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", subj, diff)
		}
	}
}
