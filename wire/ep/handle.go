package ep

import (
	"maps"

	"github.com/cotalctl/cotalctl/wire"
)

// HandleDraft is a capability handle before its signature. [wire.ParseHandle] checks it.
type HandleDraft struct {
	ID, Space, KeyID  string
	Holder            Caller
	Grants            []wire.HandleGrant
	IssuedAt, Expires int64
	ParentDigest      string
	Epoch             uint64 // 0 for a sturdy handle
}

// MarshalJSON writes the shape of §13.6.
func (d HandleDraft) MarshalJSON() ([]byte, error) {
	grants := []any{}
	for _, g := range d.Grants {
		commands := []any{}
		for _, c := range g.Commands {
			commands = append(commands, present(map[string]any{"name": c.Name, "authz": c.Authz, "targetOwner": c.TargetOwner,
				"targetActor": c.TargetActor, "targetLifecycleUid": c.TargetLifecycleUID}))
		}
		grant := present(map[string]any{"endpoint": g.Endpoint, "instanceId": g.Instance, "commands": commands})
		if len(g.Reads) > 0 {
			grant["reads"] = g.Reads
		}
		grants = append(grants, grant)
	}
	return Marshal(present(map[string]any{"v": 1, "id": d.ID, "space": d.Space, "issuer": Key{d.KeyID}, "holder": d.Holder, "grants": grants,
		"iat": d.IssuedAt, "exp": d.Expires, "parentDigest": d.ParentDigest, "sturdy": d.Epoch == 0, "epoch": d.Epoch}))
}

// present drops the members that are not set.
func present(object map[string]any) map[string]any {
	maps.DeleteFunc(object, func(_ string, value any) bool { return value == "" || value == uint64(0) })
	return object
}
