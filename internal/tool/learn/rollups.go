package learn

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Clients make buckets that allow rollups, with which the writer of one key can erase all. apply turns rollups off for a line that
// writes only some keys. If it does not manage the bucket it cannot, and fails.

// grantsAllKeys asks whether a program that wrote some keys of a bucket may write all, if rollups would undo a limit.
func (l *learner) grantsAllKeys(p *program, st store) bool {
	return l.keepsRollups(p, st) &&
		l.confirm(p, Keys, "writes some keys of %s. A limit to them holds only if that bucket refuses rollups. Grant writing all keys?", st.name)
}

// keepsRollups reports whether apply will find a bucket of the program that it does not manage, and that may allow rollups.
func (l *learner) keepsRollups(p *program, st store) bool {
	creates := func(n *need) bool { return n.store() == st && n.isAPI("STREAM.CREATE") && n.left == nil }
	own := slices.ContainsFunc(l.neighbours(p), func(o *program) bool { return slices.ContainsFunc(o.needs, creates) }) // see leaveOwnStores
	if r := p.resource(l.policy, st); r != nil {
		return (r.Unmanaged || own) && r.Domain == "" && !statesRollups(l.policy.Contract, r)
	}
	body, domain := l.uses(p, st)
	_, known := settings(st, body)
	return domain == "" && (own || !known || p.ceiling != nil || l.key(p, st) != st.name)
}

func statesRollups(c *contract.Contract, r *contract.Resource) bool {
	return slices.ContainsFunc(c.Statements, func(s contract.Statement) bool {
		return s.Section == "buckets" && s.Name == r.ID && s.Key == "allow_rollup_hdrs"
	})
}

// unenforced returns the buckets of a policy, which may be nil, whose limits to some keys hold only if somebody turns rollups off.
func unenforced(c *contract.Contract) (keys []string) {
	if c == nil {
		return nil
	}
	for _, r := range sorted.Values(c.Resources) {
		if r.Bucket && r.Unmanaged && r.Domain == "" && r.Config["allow_rollup_hdrs"] == false && !statesRollups(c, r) {
			keys = append(keys, r.ID)
		}
	}
	return keys
}

// noteRollups reports the buckets on which the new lines can make apply fail.
func (l *learner) noteRollups() {
	known := unenforced(l.old.Contract)
	for _, key := range unenforced(l.policy.Contract) {
		if !slices.Contains(known, key) {
			l.result.Unenforced = append(l.result.Unenforced, key)
			l.note("apply fails while bucket %s allows rollups; turn them off on the server and state allow_rollup_hdrs: false, or remove keys", key)
		}
	}
}
