package nsc

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

const (
	recordFile   = "record.json"
	recordSchema = "cotalctl/nsc-record/v1"
)

// record is what apply stores about a policy between runs. It holds no secret, because nsc stores are often under version control.
type record struct {
	Schema     string              `json:"schema"`
	Accounts   []string            `json:"accounts"` // names in the store
	Keys       map[string]string   `json:"keys"`     // signing keys, by profile
	Drawn      map[string]string   `json:"drawn"`    // new signing keys that have not signed a user yet, by profile
	Seeds      []string            `json:"seeds"`    // keys whose seed apply put into the key store
	Filed      map[string]string   `json:"filed"`    // digest of each user's JWT, once it is known to be in the store
	Unfinished bool                `json:"unfinished"`
	Servers    census.Memory       `json:"servers,omitzero"`
	FormerTags map[string][]string `json:"former_tags,omitempty"` // see [jwtplan.Planner]
	Revision   revision            `json:"revision,omitzero"`
	Earlier    []revision          `json:"earlier_revisions,omitempty"` // those before it that this store has made, the oldest first
	Gaps       map[string]gap      `json:"gaps,omitempty"`              // by profile
	keydir.Roster
}

func readRecord(state target.State) (*record, error) {
	rec := &record{}
	err := readJSON(state.Path(recordFile), rec)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &record{Schema: recordSchema, Filed: map[string]string{}, Roster: keydir.Roster{Users: map[string]*keydir.Member{}}}, nil
	case err == nil && rec.Schema != recordSchema:
		return nil, exit.Failed(inFile(state.Path(recordFile), fmt.Errorf("the schema is %q, not %s", rec.Schema, recordSchema)),
			"use the release of cotalctl that wrote it")
	case err == nil && !rec.complete():
		err = inFile(state.Path(recordFile), errors.New("the record is incomplete"))
	}
	if err != nil {
		return nil, exit.Failed(err, "restore it from a backup or from version control")
	}
	return rec, nil
}

func (rec *record) complete() bool {
	for _, m := range rec.Users {
		if m == nil || len(m.Issued) == 0 {
			return false
		}
	}
	return rec.Users != nil && rec.Filed != nil
}

// checkRecord refuses to continue if only one of policy.yaml and record.json exists, because that would replace every key.
func (r *rollout) checkRecord() error {
	lost := r.Old == nil && len(r.rec.Keys)+len(r.rec.Users) > 0 || r.Old != nil && len(r.rec.Accounts) == 0
	if !lost || r.Req.Force {
		return nil
	}
	return exit.Refused(fmt.Errorf("%s has lost policy.yaml or %s", show.Path(r.state.Path("")), recordFile),
		"restore it from a backup or from version control; --force replaces the signing keys, which locks their users out")
}

func (r *rollout) writeRecord() error {
	for _, m := range r.rec.Users {
		m.Stored, m.Seed = m.Stored || m.Seed != nil, nil
	}
	return r.state.WriteJSON(r.Req, recordFile, r.rec)
}

// Servers returns what the runs of apply have remembered of a store's servers.
func Servers(state target.State) (census.Memory, error) {
	rec, err := readRecord(state)
	return cmp.Or(rec, &record{}).Servers, err
}
