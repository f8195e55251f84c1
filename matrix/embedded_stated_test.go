package matrix

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// The values in this file are transcribed from Cotal v0.5. The live tests compare a broker with the contract, so they cannot tell that the
// contract has left the text.

type statedValues = map[string]any

// checkStated compares the settings that want names.
func checkStated(t *testing.T, id string, want, config, more statedValues) {
	t.Helper()
	got := statedValues{}
	for key := range want {
		if got[key] = config[key]; more[key] != nil {
			got[key] = more[key]
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-text +contract):\n%s", id, diff)
	}
}

func statedContract(t *testing.T) *contract.Contract {
	t.Helper()
	c, err := Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestStatedStores checks the streams and buckets of §8, §13.9 and §14.4.
func TestStatedStores(t *testing.T) {
	c := statedContract(t)
	const never, unlimited = int64(0), int64(-1)
	for id, want := range map[string]statedValues{
		"CHAT": {"name": "CHAT_{space}", "subjects": []string{"{P}.chat.>"}, "retention": "limits", "storage": "file",
			"max_msgs_per_subject": int64(1000), "discard": "old", "allow_direct": true},
		"DM":   {"name": "DM_{space}", "subjects": []string{"{P}.inst.>"}, "retention": "limits", "storage": "file", "allow_direct": false},
		"TASK": {"name": "TASK_{space}", "subjects": []string{"{P}.svc.>"}, "retention": "workqueue", "storage": "file", "allow_direct": false},
		"WFJ": {"name": "WFJ_{space}", "retention": "limits", "storage": "file", "max_age": never, "allow_direct": false, "discard": "new",
			"max_msgs": unlimited, "max_bytes": unlimited, "max_msgs_per_subject": unlimited, "allow_msg_ttl": false, "allow_rollup_hdrs": false},
		"EPC":        {"max_msgs_per_subject": int64(1), "discard_new_per_subject": true, "deny_delete": true, "deny_purge": true},
		"EPW":        {"allow_direct": false},
		"presence":   {"name": "cotal_presence_{space}", "max_age": int64(6000 * time.Millisecond)},
		"channels":   {"name": "cotal_channels_{space}", "max_age": never},
		"membership": {"name": "cotal_membership_{space}", "max_age": never},
		"records":    {"deny_delete": true, "deny_purge": true},
		"auth":       {"max_msgs_per_subject": int64(1), "allow_direct": false},
	} {
		r := c.Resources[id]
		var subjects []string
		for _, s := range r.Subjects {
			subjects = append(subjects, s.Source)
		}
		checkStated(t, id, want, r.Config, statedValues{"name": r.Name.Source, "subjects": subjects})
	}
	for _, id := range []string{"EPF", "EPW", "EPT", "records", "auth"} { // fencing reads are never served by a copy
		r := c.Resources[id]
		if r.Mirror != "" || len(r.Sources) > 0 || !slices.Contains(r.Protect, "mirror") || !slices.Contains(r.Protect, "sources") {
			t.Errorf("%s is a mirror or has sources, or may become such a stream", id)
		}
	}
}

// TestStatedConsumers checks the consumers of §8 and §13.9.
func TestStatedConsumers(t *testing.T) {
	c := statedContract(t)
	acked, scan := statedValues{"ack_policy": "explicit"}, statedValues{"ephemeral": true, "ack_policy": "none", "mem_storage": true}
	for id, want := range map[string]statedValues{
		"chatHistD": {"ephemeral": true, "ack_policy": "none"},
		"dmD":       {"ack_policy": "explicit", "start": "after-frontier"},
		"poolD":     {"ack_policy": "explicit", "max_deliver": int64(-1)},
		"dlvD":      acked, "svcD": acked, "reader": acked, "effD": acked,
		"ledgerScanD": scan, "recordsScanD": scan,
	} {
		d := c.Consumers[id]
		checkStated(t, id, want, d.Config, statedValues{"ephemeral": d.Ephemeral, "start": string(d.Start)})
	}
}

// TestStatedLifetimes checks how long the credentials of Appendix B and §13.9 last, by default and at most.
func TestStatedLifetimes(t *testing.T) {
	c := statedContract(t)
	const month, oneShot = 30 * 24 * time.Hour, 5 * time.Minute
	for profile, want := range map[string]time.Duration{
		"membership-observer": month, "connection-evictor": month, "retirement-requester": oneShot,
		// For these the text asks only for a bound.
		"retirement-cleaner": oneShot, "retirement-executor": oneShot, "drain-applier": oneShot, "drain-reconciler": oneShot,
		"drain-canceller": oneShot,
	} {
		if got := c.Profiles[profile].Lifetime; got.Default != want || got.Max > want {
			t.Errorf("%s: got %+v, want %v", profile, got, want)
		}
	}
}

// TestScannersAreSealed checks that the two scanners have the trust class for which minting refuses to issue a credential (§13.9).
func TestScannersAreSealed(t *testing.T) {
	c := statedContract(t)
	for _, profile := range []string{"auth-scanner", "records-scanner"} {
		if got := c.Profiles[profile].Trust; got != contract.TrustSealed {
			t.Errorf("%s: got trust %s, want sealed", profile, got)
		}
	}
}

// TestRetentionIsProtected checks that provisioning refuses to weaken any setting by which a store could drop a protected fact (§13.12).
func TestRetentionIsProtected(t *testing.T) {
	c := statedContract(t)
	for _, id := range []string{"EPF", "records", "auth"} {
		for _, setting := range []string{"max_age", "max_msgs", "max_bytes", "max_msgs_per_subject", "discard", "retention", "allow_msg_ttl",
			"allow_rollup_hdrs", "deny_delete", "deny_purge"} {
			if !slices.Contains(c.Resources[id].Protect, setting) && id+" "+setting != "auth allow_msg_ttl" { // ledger entries have a TTL
				t.Errorf("%s does not protect %s", id, setting)
			}
		}
	}
}
