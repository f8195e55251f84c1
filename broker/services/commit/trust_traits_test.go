//go:build integration

package commit_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func TestAttachments(t *testing.T) {
	inOneSpace(t, map[string]func(*testing.T, *cotaltest.Space){"an instance verifies them": testAttachmentsAreVerified,
		"a registration strips none": testNoStrip})
}

func (w *world) record(key string, value any) {
	w.t.Helper()
	_, records := w.stores()
	cotaltest.OK(w.t, ep.Unmarshal(cotaltest.Must(records.Get(w.ctx, key))(w.t).Data, value))
}

// spec reads the registration of the instance "first", and the first of its attachments.
func (w *world) spec() (id string, spec ep.ServiceSpec, first ep.Attachment) {
	var head ep.Govern
	w.record(ep.GovernKey(w.def.Endpoint), &head)
	w.record(ep.ServiceKey(w.def.Endpoint, head.Instances["first"], "spec"), &spec)
	cotaltest.OK(w.t, ep.Unmarshal(spec.Attachments[0], &first))
	return head.Instances["first"], spec, first
}

func testAttachmentsAreVerified(t *testing.T, s *cotaltest.Space) {
	w, effects := newWorld(t, s, priced("build")), new(counter)
	id, spec, genuine := w.spec()
	other := newWorld(t, s, priced("build"))
	_, foreign, _ := other.spec()
	older := w.def
	older.Revision = 7
	olderContract, _, _ := older.Build()
	stranger := w.Signer("com.acme", map[string]any{"traits": []string{"com.acme.>"}})
	signed := func(a ep.Attachment) []json.RawMessage { return []json.RawMessage{cotaltest.Must(stranger.Sign(a))(t)} }
	byStranger, definitions := genuine, ep.Artifacts{}
	byStranger.Seal = stranger.Seal()
	selfDefined := cotaltest.Must(stranger.Attach(definitions, w.def.Endpoint, w.e.Contract, time.Now()))(t)
	w.renew()
	for digest, data := range definitions { // the schemas are already stored
		_, _ = store.Stream(w.Dial("contract-publisher", "authority", nil), cotaltest.Name.Stream("EPC")).Update(w.ctx, cotaltest.Name.Artifact(digest), data, 0)
	}
	records := store.Bucket(w.Dial("registration", "authority", map[string]any{"endpoint": w.def.Endpoint, "instance": id}), cotaltest.Name.Bucket("records"))
	const stale = "failed-precondition not-executed"
	for _, c := range []struct {
		name        string
		attachments []json.RawMessage
		want        string
	}{
		{"missing", nil, stale},
		{"another endpoint's", foreign.Attachments, stale},
		{"of another revision", cotaltest.Must(stranger.Attach(ep.Artifacts{}, w.def.Endpoint, olderContract, time.Now()))(t), stale},
		{"forged", signed(genuine), denied},
		{"by a key that the definition does not name", signed(byStranger), denied},
		{"with a stranger's definition", selfDefined, denied},
		{"of another type", []json.RawMessage{[]byte(`{"v":1,"requestId":"a"}`)}, "contract-invalid not-executed"},
		{"genuine", spec.Attachments, "ok"},
	} {
		w.renew()
		edited := spec
		edited.Attachments = c.attachments
		cotaltest.Must(records.Edit(w.ctx, ep.ServiceKey(w.def.Endpoint, id, "spec"), func(store.Entry) ([]byte, error) { return ep.Marshal(edited) }))(t)
		i := w.sell(w.creds, effects.all())
		effects.gives(t, c.name, w.try("build", cotal.WithPayment("paid:1")), c.want)
		i.conn.Close()
	}
}

func testNoStrip(t *testing.T, s *cotaltest.Space) {
	guardedBy := func(name string) func(*ep.Definition) {
		return declare(func(d *ep.Declaration) { d.Guard = name }, "ping")
	}
	w := newWorld(t, s, priced("build"), guardedBy("com.acme.guard"))
	_, before, _ := w.spec()
	w.instance("first")
	_, after, _ := w.spec()
	equal(t, before, after) // nothing is signed again

	next := func(changes ...func(*ep.Definition)) ep.Definition {
		def := definition(w.def.Endpoint)
		def.URN = "com.acme.next"
		for _, change := range changes {
			change(&def)
		}
		return def
	}
	refuses := func(what string, def ep.Definition, revise ...string) {
		t.Helper()
		if _, err := w.Revise(def, "first", revise...); err == nil || !strings.Contains(err.Error(), "removes or changes") {
			t.Errorf("%s: got %v, want a refusal", what, err)
		}
	}
	refuses("no price", next(guardedBy("com.acme.guard")))
	refuses("no guard", next(priced("build")))
	refuses("another guard", next(priced("build"), guardedBy("com.acme.friend")))
	refuses("a revision of another command", next(), "build")
	cotaltest.Must(w.Register(next(priced("build"), func(def *ep.Definition) {
		def.Commands = slices.DeleteFunc(def.Commands, func(c ep.CommandDefinition) bool { return c.Name == "ping" })
	}), "first", nil))(t)
	refuses("removed and added again", next(priced("build")))

	w.def = next(priced("build"))
	cotaltest.Must(w.Revise(w.def, "first", "ping"))(t)
	w.sell(w.instance("first"), new(counter).all()) // the revised traits stay in force without Revise
	cotaltest.OK(t, w.try("ping"))
	var head ep.Govern
	w.record(ep.GovernKey(w.def.Endpoint), &head)
	equal(t, map[string][]string{"build": {ep.Priced}, "ping": {ep.Guarded}}, head.Bindings)
}

func TestRevokedTraitAuthority(t *testing.T) {
	inOneSpace(t, map[string]func(*testing.T, *cotaltest.Space){"refuses until the next registration": func(t *testing.T, s *cotaltest.Space) {
		w, effects := newWorld(t, s, priced("build")), new(counter)
		w.sell(w.creds, effects.all())
		effects.gives(t, "in force", w.try("build", cotal.WithPayment("paid:1")), "ok")
		_, _, attachment := w.spec()
		w.RevokeSigner(attachment.Signer.KeyID)
		effects.gives(t, "revoked", w.try("build", cotal.WithPayment("paid:2")), denied)
		effects.gives(t, "a command without traits", w.try("ping"), "ok")
		w.sell(w.instance("first"), effects.all())
		effects.gives(t, "signed by the next key", w.try("build", cotal.WithPayment("paid:2")), "ok")
	}})
}
