package target

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	historyFile   = "consumers.json"
	historySchema = "cotalctl/consumers/v1"
	maxVersions   = 16 // the list grows with runs that reach no server, and while consumers outlive their grants
)

// history is what apply remembers about consumers that may still exist after the policy that allowed them has changed. Usually it is empty.
type history struct {
	Schema   string     `json:"schema"`
	Versions []*version `json:"versions"` // replaced versions of the policy, the oldest first
	Foreign  []string   `json:"foreign"`  // consumers that the policy declares, but that apply did not make
	Own      []string   `json:"own"`      // the policy's own consumers that violate it, each with its filters

	applied []byte // the policy as last applied
}

// version is a replaced version of the policy.
type version struct {
	Text []byte `json:"policy"` // nil stands for the time before the first run
	// Suspects are the consumers that may have been made under a grant of this version that was later removed, each with its
	// filters. It is nil until a run has checked the consumers; until then, every consumer is a suspect.
	Suspects []string `json:"suspects"`

	shape *resources.Space // nil if Text is nil
}

func (v *version) unchecked() bool { return v.Suspects == nil }

// readHistory reads the history, and adds the applied policy if the request replaces it.
func (s State) readHistory(req Request) (*history, error) {
	applied, appliedErr := s.Read(appliedFile)
	h := &history{Schema: historySchema, applied: applied}
	data, err := s.Read(historyFile)
	if err := cmp.Or(appliedErr, err); err != nil {
		return nil, err
	}
	if data != nil && (json.Unmarshal(data, h) != nil || h.Schema != historySchema || slices.Contains(h.Versions, nil)) {
		return nil, s.damagedHistory()
	}
	known := func(v *version) bool { return v.unchecked() && bytes.Equal(v.Text, applied) }
	if !bytes.Equal(applied, req.Text) && !slices.ContainsFunc(h.Versions, known) {
		h.Versions = append(h.Versions, &version{Text: applied})
	}
	if len(h.Versions) > maxVersions { // drop from the middle: a server may still have the oldest
		h.Versions = slices.Delete(h.Versions, maxVersions/2, maxVersions/2+1)
	}
	return h, nil
}

func (s State) damagedHistory() error {
	return exit.Failed(fmt.Errorf("%s is damaged, or a newer cotalctl wrote it", show.Path(s.Path(historyFile))),
		"restore it, or delete it and check the consumers of your streams by hand")
}

func (s State) writeHistory(req Request, h *history) error {
	if len(h.Versions)+len(h.Foreign)+len(h.Own) == 0 {
		return os.RemoveAll(s.Path(historyFile))
	}
	return s.WriteJSON(req, historyFile, h)
}

// load parses the versions. old is the policy as last applied, which is usually the only one.
func (h *history) load(old *resources.Space) error {
	for _, v := range h.Versions {
		if bytes.Equal(v.Text, h.applied) {
			v.shape = old
		} else if v.Text != nil {
			policy, err := matrix.ParsePolicy(historyFile, v.Text)
			if err == nil {
				v.shape, err = declare(policy)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func declare(policy *contract.Contract) (*resources.Space, error) {
	if policy == nil {
		return nil, nil
	}
	topology, _ := policy.Topology("")
	return resources.Declare(policy, topology, policy.Name, 1)
}
