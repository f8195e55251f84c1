package planetest

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var (
	buckets      = []string{"auth", "records", "acl"}
	streams      = []string{"CHAT", "DM", "DLV", "TASK"}
	headRevision = lazy.Regexp(`"headRevision":\d+`)
	secretSalt   = lazy.Regexp(`"secretSalt":"\w+"`)
)

func bucket(resource string) string { return "cotal_" + resource + "_" + Space }

func used(name string) bool {
	return slices.ContainsFunc(slices.Concat(buckets, streams), func(r string) bool { return strings.HasSuffix(name, r+"_"+Space) })
}

// State is everything that planes have written, except the claim: entries by key, plus the keys "TTL <key>", "durable <name>" and "revoked
// <user key>".
type State map[string]string

// State reads the current [State] from the broker.
func (r *Rig) State(t testing.TB) State {
	t.Helper()
	s := State{}
	for _, resource := range buckets {
		js, name := r.Admin(resource), bucket(resource)
		for subject := range natstest.Must(js.StreamInfo("KV_"+name, &nats.StreamInfoRequest{SubjectsFilter: ">"}))(t).State.Subjects {
			m, key := natstest.Must(js.GetLastMsg("KV_"+name, subject))(t), strings.TrimPrefix(subject, "$KV."+name+".")
			s[key] = m.Header.Get("KV-Operation") + headRevision().ReplaceAllString(string(m.Data), `"headRevision":1`)
			s[key] = secretSalt().ReplaceAllString(s[key], `"secretSalt":"random"`)
			if m.Header.Get("Nats-TTL") != "" {
				s["TTL "+key] = "set"
			}
		}
	}
	delete(s, "plane")
	for _, resource := range streams {
		for name := range r.Admin(resource).ConsumerNames(resource + "_" + Space) {
			s["durable "+name] = resource
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, key := range r.revoked {
		s["revoked "+key.User] = key.Account
	}
	return s
}

// Put writes an entry directly, bypassing the plane. The values DEL and PURGE write deletion markers.
func (r *Rig) Put(t testing.TB, resource, key, value string) {
	t.Helper()
	m := &nats.Msg{Subject: "$KV." + bucket(resource) + "." + key, Data: []byte(value)}
	if value == "DEL" || value == "PURGE" {
		m.Data, m.Header = nil, nats.Header{"KV-Operation": {value}}
	}
	natstest.Must(r.Admin(resource).PublishMsg(m))(t)
}

// Reset undoes what planes and their clients have done. No plane may be running.
func (r *Rig) Reset(t testing.TB) {
	t.Helper()
	for _, resource := range buckets {
		js := r.Admin(resource)
		config := natstest.Must(js.StreamInfo("KV_" + bucket(resource)))(t).Config
		natstest.OK(t, js.DeleteStream(config.Name))
		natstest.Must(js.AddStream(&config))(t)
	}
	for _, resource := range streams {
		for name := range r.Admin(resource).ConsumerNames(resource + "_" + Space) {
			natstest.OK(t, r.Admin(resource).DeleteConsumer(resource+"_"+Space, name))
		}
	}
	for _, nc := range r.clients {
		nc.Close()
	}
	r.clients = nil
	r.shift.Store(0)
	if r.revoked != nil {
		r.revoked = nil
		natstest.OK(t, r.revokeKeys(t.Context(), nil))
	}
}

// Row decodes an entry of a state. An absent one is the zero value.
func Row[T any](s State, key string) (v T) {
	_ = json.Unmarshal([]byte(s[key]), &v) // fails for an absent entry
	return v
}

// Check fails the test if the state breaks an invariant that must hold between any two writes.
func (s State) Check(t testing.TB) {
	t.Helper()
	for key := range s {
		if fault := s.fault(key); fault != "" {
			t.Errorf("%s %s: %s", key, s[key], fault)
		}
	}
}

func (s State) fault(key string) string {
	switch family, name, _ := strings.Cut(key, "."); family {
	case "gate", "epgate":
		g := Row[rows.Gate](s, key)
		if g.State == rows.Frozen && Row[rows.Intent](s, "stage."+g.Op.ID+".intent").State != ledger.Running {
			return "no running operation will open this gate"
		} else if family == "gate" && s["uid."+name] == "" {
			return "the UID is not reserved"
		}
	case "cred", "epcred":
		c := Row[rows.Cred](s, key)
		if Row[rows.Gate](s, c.Family().Gate).State == rows.Retired && c.State != rows.Revoked {
			return "active behind a retired gate"
		}
	case "lifecycle":
		return s.headFault(Row[rows.Head](s, key))
	}
	return ""
}

func (s State) headFault(h rows.Head) string {
	family := rows.OfLifecycle(h.UID)
	g, durable := Row[rows.Gate](s, family.Gate), s["durable dm_"+h.Owner+"-"+h.Actor+"-"+h.UID] != ""
	switch {
	case g.State == "":
		return "it has no gate"
	case g.State == rows.Open && (h.State != rows.Active || h.Epoch != g.Generation || !durable):
		return "its gate is open too early"
	case h.Root != "" && s[family.Cred(h.Root)] == "":
		return "its root has no row"
	case h.State == rows.Retired && (g.State != rows.Retired || s["frontier."+h.UID] == "" || durable):
		return "retired before the barrier was complete"
	}
	return ""
}
