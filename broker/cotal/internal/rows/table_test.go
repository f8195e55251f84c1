package rows_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/cotal"
	pt "github.com/cotalctl/cotalctl/broker/cotal/internal/planetest"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const uid = pt.SomeID

// writer returns a function that reports whether the table allows next after old; old is "" for a create. The write is never sent to the
// server.
func writer(t *testing.T) func(key, old, next string) bool {
	t.Parallel()
	r, admitted := pt.New(t, "single"), errors.New("admitted")
	nc := natstest.Must(r.Dial("space", "auth", cotal.Params{"uid": uid}))(t)
	t.Cleanup(nc.Close)
	stop := ledger.Intercept(func(context.Context, ledger.Row, func() error) error { return admitted })
	s := natstest.Must(ledger.Open(t.Context(), nc, "cotal_auth_"+pt.Space, append(rows.Auth(), rows.Records()...), stop))(t)
	return func(key, old, next string) bool {
		row := ledger.Row{Key: key}
		if old != "" {
			r.Put(t, "auth", key, old)
			row = natstest.Must(s.Get(t.Context(), key))(t)
		}
		row.Value = []byte(next)
		_, err := s.Put(t.Context(), row)
		if !errors.Is(err, admitted) && !errors.Is(err, ledger.ErrMove) {
			t.Fatal(err)
		}
		return errors.Is(err, admitted)
	}
}

func TestFamilies(t *testing.T) {
	var got []string
	for _, f := range append(rows.Auth(), rows.Records()...) {
		name, _, _ := strings.Cut(f.Pattern, ".")
		if got = append(got, name); f.Check == nil {
			t.Errorf("%s has no schema", f.Pattern)
		}
	}
	want := strings.Fields("bysrc cred epcred epgate frontier gate handle lifecycle plane session signer srcgate stage uid")
	if diff := cmp.Diff(want, slices.Compact(slices.Sorted(slices.Values(got)))); diff != "" {
		t.Error(diff)
	}
}

func gate(key, state, kind string, generation uint64) string {
	g := rows.Gate{State: state, Generation: generation}
	if state == "" {
		return ""
	} else if state != rows.Open {
		g.Op = rows.Op{ID: "p", Kind: kind}
	}
	if strings.HasPrefix(key, "epgate") {
		if g.Coordinates = (&rows.Coordinates{Principal: "local.a"}); kind == rows.Takeover {
			g.Epoch = generation
		}
	}
	return string(ledger.Row{}.With(g).Value)
}

func TestEveryMoveOfAGate(t *testing.T) {
	admits := writer(t)
	shared := []string{"takeover open>frozen+0", "takeover frozen>open+1", "retirement open>frozen+0", "retirement frozen>retired+0"}
	for key, want := range map[string][]string{
		"gate." + uid:     {"activation >frozen+0", "activation frozen>open+1", "activation frozen>retired+0"},
		"epgate.e." + uid: {"registration >frozen+0", "registration open>frozen+0", "registration frozen>open+1"},
	} {
		var got []string
		for _, kind := range []string{"activation", "registration", "takeover", "retirement", "other"} {
			for _, from := range []string{"", "open", "frozen", "retired"} {
				for _, to := range []string{"open", "frozen", "retired"} {
					for step := range uint64(3) {
						mint := from == "open" && to == "open" && step == 0
						if admits(key, gate(key, from, kind, 0), gate(key, to, kind, step)) != mint {
							got = append(got, fmt.Sprintf("%s %s>%s+%d", kind, from, to, step))
						}
					}
				}
			}
		}
		if diff := cmp.Diff(append(want, shared...), got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", key, diff)
		}
	}
}

func with(s string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(s) }

const (
	headKey = "lifecycle.local.a"
	head    = `{"owner":"local","actor":"a","lifecycleUid":"` + uid + `","managerInstance":"m","processEpoch":1,"state":"active"}`
	credKey = "cred." + uid + ".c"
	cred    = `{"credentialId":"c","holderPrincipal":"local.a","lifecycleUid":"` + uid + `","sourceChain":["root"],"state":"active","exp":5}`
	frozen  = `{"state":"frozen","generation":0,"op":{"opId":"p","kind":"activation"}}`
	session = `{"sessionId":"s","endpoint":"e","instanceId":"` + uid + `","epoch":1,"holderPrincipal":"local.a","lifecycleUid":"` + uid +
		`","callerCredentialId":"c","serveCredentialId":"d","callerRevoked":false,"serveRevoked":false,"state":"issuing","exp":5}`
)

// Each write must be allowed as it is, and refused after any one of its edits, which are pairs of old and new text.
var writes = []struct {
	key, old, next string
	edits          []string
}{
	{headKey, "", head, []string{`"a"`, `"b"`, "local", "u_" + uid, "}", `,"revision":1}`,
		`"managerInstance":"m",`, "", "owner", "Owner", `"m"`, "null",
		"}", `,"op":{"opId":"p","kind":"retirement"}}`, "}", `,"currentCredentialId":"c"}`, "active", "retired"}},
	{headKey, head, with(head, ":1", `:2,"lastTakeoverOpId":"p"`), []string{`,"lastTakeoverOpId":"p"`, "", ":2", ":1", ":2", ":3"}},
	{headKey, head, with(head, `active"`, `retiring","op":{"opId":"p","kind":"retirement"}`),
		[]string{`,"op":{"opId":"p","kind":"retirement"}`, "", "retirement", "takeover", `"p"`, `"p","successor":"s"`}},
	{headKey, with(head, "}", `,"currentCredentialId":"c"}`), with(head, "}", `,"currentCredentialId":"c"}`), []string{`"c"`, `"d"`}},
	{headKey, with(head, "active", "retired"), with(head, uid, uid+"b"), []string{uid + "b", uid}},
	{"gate." + uid, "", frozen, []string{`,"op":{"opId":"p","kind":"activation"}`, "", `"p"`, `"p","successor":"s"`}},
	{"gate." + uid, frozen, with(frozen, "frozen", "retired"), []string{`"p"`, `"q"`}},
	{credKey, "", cred, []string{"active", "staged", `"c"`, `"d"`, `"root"`, "", `"root"`, `"root","handle.k.h"`, cred, `{"state":"active"}`}},
	{credKey, cred, with(cred, "5", "6"), []string{"6", "4", "local.a", "local.b"}},
	{"epcred.com_acme." + uid + ".c", "", with(cred, "{", `{"endpoint":"com.acme",`),
		[]string{"local.a", "com.acme", `"endpoint":"com.acme",`, ""}},
	{"session.s", "", session, []string{"issuing", "active", "false", "true"}},
	{"session.s", with(session, "issuing", "closed", "false", "true"), with(session, "issuing", "closed", "false", "true"),
		[]string{"closed", "active", "closed", "expired", "true", "false"}},
}

func TestClosedSchemas(t *testing.T) {
	admits := writer(t)
	for _, w := range writes {
		if !admits(w.key, w.old, w.next) {
			t.Errorf("refused: %s", w.next)
		}
		for edit := range slices.Chunk(w.edits, 2) {
			if admits(w.key, w.old, with(w.next, edit...)) {
				t.Errorf("admitted with the edit %q: %s", edit, w.next)
			}
		}
	}
	if admits(credKey, with(cred, "active", "revoked"), cred) || admits("srcgate.k.h", `{"state":"frozen"}`, `{"state":"open"}`) {
		t.Error("a revocation can be taken back")
	}
	retiring, retired := with(head, `active"`, `retiring","op":{"opId":"p","kind":"retirement"}`), with(head, "active", "retired")
	for _, move := range [][2]string{{head, retired}, {retiring, head}, {retired, retiring}, {head, with(head, uid, uid+"b")},
		{retiring, with(head, uid, uid+"b")}, {retiring, with(retiring, ":1", `:2,"lastTakeoverOpId":"p"`)}} {
		if admits(headKey, move[0], move[1]) {
			t.Errorf("a head moves from %s to %s", move[0], move[1])
		}
	}
	for key, once := range map[string]string{"uid." + uid: `{"owner":"local","actor":"a","mintedBy":"local.m/p"}`,
		"frontier." + uid: `{"lifecycleUid":"` + uid + `","opId":"p","streams":{"DM":1}}`} {
		if !admits(key, "", once) || admits(key, once, once) {
			t.Errorf("%s is not written exactly once", key)
		}
	}
	if admits(credKey+".staged", "", cred) {
		t.Error("a key of no family is admitted")
	}
}
