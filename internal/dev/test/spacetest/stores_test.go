//go:build integration

package spacetest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spacetest"
)

// The victim shares no owner, actor, endpoint, instance or run with a thief.
const (
	vera    = "u_zyxwvutsrqponmlkjihgfedcba"
	veraUID = "v1b2c3d4e5f6g7h8i9j0k1l2m3"
	triple  = vera + ".vera." + veraUID
	ofEnd   = "com_acme_victim." + veraUID + ".1"
)

// rows are the victim's subjects in every store; %s is the row's name.
var rows = map[string]string{
	"CHAT": wire + "chat." + vera + ".vera.%s", "DM": wire + "inst." + vera + ".vera." + vera + ".%s",
	"TASK":  wire + "svc.%s." + vera + ".vera",
	"INBOX": wire + "dinbox." + vera + ".vera.%s", "DLV": wire + "dlv." + vera + ".vera.%s",
	"EPJ": wire + "epj.com_acme_victim.%s.self." + triple, "EPT_REQ": wire + "ept." + ofEnd + ".%s.schedule",
	"EPR": wire + "epr." + ofEnd + ".goal.%s",
	"EPE": wire + "epe." + ofEnd + ".ev.%s", "EPF": wire + "epf.com_acme_victim.dec." + triple + ".%s",
	"EPW": wire + "epw.com_acme_victim.slow." + triple + ".%s",
	"EPT": wire + "ept." + ofEnd + ".%s.fire", "WFJ": wire + "wfj.%s", "EPC": wire + "epc.%s",
	"presence": "$KV.cotal_presence_main." + vera + ".%s", "channels": "$KV.cotal_channels_main.%s",
	"membership": "$KV.cotal_membership_main.%s",
	"members":    "$KV.cotal_members_main." + vera + "-%s-" + veraUID, "acl": "$KV.cotal_acl_main." + vera + "-%s-" + veraUID,
	"deliveryLease": "$KV.cotal_delivery_main.%s", "managerLease": "$KV.cotal_manager_main.%s",
	"records": "$KV.cotal_records_main.lifecycle." + vera + ".%s", "auth": "$KV.cotal_auth_main.gate.%s",
}

// authority lists the stores of decisions. The topology split puts them in the account "authority".
var authority = []string{"EPF", "EPW", "EPT", "EPC", "WFJ", "records", "auth", "members", "acl", "managerLease"}

// row is the victim's row in a store, by name.
func row(store, name string) string { return fmt.Sprintf(rows[store], name) }

// vault has unrestricted access to every store of a space and writes the victim's rows.
type vault struct {
	t  *testing.T
	s  *spacetest.Space
	js map[string]nats.JetStreamContext // keyed by account
	nc map[string]*nats.Conn
}

func newVault(t *testing.T, s *spacetest.Space) *vault {
	t.Helper()
	if len(rows) != len(s.Contract.Resources) {
		t.Fatalf("rows of %d stores, and the contract has %d", len(rows), len(s.Contract.Resources))
	}
	v := &vault{t: t, s: s, js: map[string]nats.JetStreamContext{}, nc: map[string]*nats.Conn{}}
	for _, account := range s.Topology.Accounts {
		v.nc[account] = s.Servers[0].Connect(t, s.Account(t, account).User(t, everything))
		js, err := natstest.LegacyJetStream(v.nc[account])
		if err != nil {
			t.Fatal(err)
		}
		v.js[account] = js
	}
	for _, id := range []string{"presence", "deliveryLease", "managerLease"} { // the rows of these buckets would otherwise expire during a test
		info, err := v.in(id).StreamInfo(s.Stream(t, id))
		if err != nil {
			t.Fatal(err)
		}
		info.Config.MaxAge = time.Hour
		if _, err := v.in(id).UpdateStream(&info.Config); err != nil {
			t.Fatal(err)
		}
	}
	waiting := &nats.ConsumerConfig{Durable: "victim", AckPolicy: nats.AckExplicitPolicy}
	if _, err := v.in("DLV").AddConsumer(s.Stream(t, "DLV"), waiting); err != nil { // DLV stores only what a durable waits for
		t.Fatal(err)
	}
	return v
}

func (v *vault) in(store string) nats.JetStreamContext { return v.js[v.s.Home(v.t, store)] }

// put writes a victim's row. A write-once store keeps the first value.
func (v *vault) put(store, name string) {
	v.t.Helper()
	if _, err := v.in(store).Publish(row(store, name), []byte("victim")); err != nil && !strings.Contains(err.Error(),
		"maximum messages per subject") {
		v.t.Fatalf("%s: %v", row(store, name), err)
	}
	if store == "CHAT" { // INBOX has it as a source, and a late copy would look like somebody's change
		natstest.Until(v.t, "the copy of the post", func() bool {
			_, err := v.in("INBOX").GetLastMsg(v.s.Stream(v.t, "INBOX"), wire+"dinbox.post."+row(store, name))
			return err == nil
		})
	}
}

// last returns the last message of the victim's row, or "" if there is none.
func (v *vault) last(store, name string) string {
	v.t.Helper()
	msg, err := v.in(store).GetLastMsg(v.s.Stream(v.t, store), row(store, name))
	if errors.Is(err, nats.ErrMsgNotFound) {
		return ""
	}
	if err != nil {
		v.t.Fatal(err)
	}
	return "=" + string(msg.Data)
}

// settle waits until every store has processed all messages sent to it.
func (v *vault) settle() {
	v.t.Helper()
	for _, store := range sorted.Keys(rows) {
		barrier(v.t, v.nc[v.s.Home(v.t, store)], row(store, "barrier"))
	}
}

// shot is a snapshot of a store: its message count, last sequence and each row's last message.
type shot struct {
	Messages, Last uint64
	Rows           map[string]string
}

// snapshot reads a store. It skips messages known from before, because a row changes only by a new sequence or a removal.
func (v *vault) snapshot(store string, before shot) shot {
	v.t.Helper()
	js, stream := v.in(store), v.s.Stream(v.t, store)
	info, err := js.StreamInfo(stream, &nats.StreamInfoRequest{SubjectsFilter: ">"})
	if err != nil {
		v.t.Fatal(err)
	}
	out := shot{info.State.Msgs, info.State.LastSeq, map[string]string{}}
	for subject := range info.State.Subjects {
		out.Rows[subject] = before.Rows[subject]
	}
	for seq := before.Last + 1; seq <= out.Last; seq++ {
		msg, err := js.GetMsg(stream, seq)
		if errors.Is(err, nats.ErrMsgNotFound) {
			continue
		}
		if err != nil {
			v.t.Fatalf("%s: %d: %v", stream, seq, err)
		}
		out.Rows[msg.Subject] = fmt.Sprintf("%d %q %v", msg.Sequence, msg.Data, msg.Header)
	}
	return out
}

// changed counts the rows that differ between two snapshots.
func changed(before, after shot) (n int) {
	for subject, last := range after.Rows {
		if before.Rows[subject] != last {
			n++
		}
	}
	for subject := range before.Rows {
		if _, stays := after.Rows[subject]; !stays {
			n++
		}
	}
	return n
}
