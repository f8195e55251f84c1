package rows

import (
	"cmp"

	"github.com/nats-io/nkeys"
)

// Plane is the claim entry (SPEC 13.13). It names only the two scanners' connections, not the connection that writes, which cannot scan.
type Plane struct {
	V          int        `json:"v"`
	Generation uint64     `json:"generation"`
	ClaimID    string     `json:"claimId"`
	State      string     `json:"state"`
	Ledger     Connection `json:"ledger"`
	Records    Connection `json:"records"`
	OpenedAt   int64      `json:"openedAt"` // Unix milliseconds; for messages only
}

// Connection identifies a scanner's connection.
type Connection struct {
	ServerID string `json:"serverId"`
	CID      uint64 `json:"cid"`
	UserNkey string `json:"userNkey"`
}

func (c Connection) complete() bool { return c.ServerID != "" && c.CID != 0 && c.UserNkey != "" }

// Provable reports whether the connection is identified well enough for the evictor to look it up.
func (c Connection) Provable() bool {
	return c.CID != 0 && nkeys.IsValidPublicServerKey(c.ServerID) && nkeys.IsValidPublicUserKey(c.UserNkey)
}

func (p Plane) valid(string) error {
	return cmp.Or(need(p.V == 1, "v must be 1"), need(p.Generation < 1<<53, "generation is too large"),
		need(p.ClaimID != "" && p.Ledger.complete() && p.Records.complete(), "it needs claimId and both connections"))
}

func (p Plane) follows(old Plane) error {
	if p.State == Held {
		return need(p.Generation == old.Generation+1 && p.ClaimID != old.ClaimID, "a new claim needs the next generation and a new claimId")
	}
	old.State = p.State
	return unchanged(old, p)
}
