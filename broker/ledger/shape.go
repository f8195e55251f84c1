package ledger

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

type streamConfig struct {
	Subjects      []string   `json:"subjects"`
	Retention     string     `json:"retention"`
	Storage       string     `json:"storage"`
	PersistMode   string     `json:"persist_mode"`
	MaxAge        int64      `json:"max_age"`
	MaxMsgs       int64      `json:"max_msgs"`
	MaxBytes      int64      `json:"max_bytes"`
	History       int64      `json:"max_msgs_per_subject"`
	MarkerTTL     int64      `json:"subject_delete_marker_ttl"`
	Mirror        *struct{}  `json:"mirror"`
	Sources       []struct{} `json:"sources"`
	Transform     *struct{}  `json:"subject_transform"`
	NoAck         bool       `json:"no_ack"`
	Sealed        bool       `json:"sealed"`
	DiscardPerKey bool       `json:"discard_new_per_subject"`
	AllowDirect   bool       `json:"allow_direct"`
	AllowTTL      bool       `json:"allow_msg_ttl"`
}

// Prove checks that the bucket is the primary copy, on disk and writable, and that no limit removes or blocks entries. The store repeats the
// check after its reader has reconnected. After [ErrShape] every read and write fails until the bucket's configuration is fixed.
func (s *Store) Prove(ctx context.Context) error {
	epoch := s.reader.Stats().Reconnects + 1
	var a struct{ Config *streamConfig }
	err := jsapi.ConfirmMissing(ctx, s.reader, func() error { return s.client(s.reader).Call(ctx, "STREAM.INFO.KV_"+s.name, nil, &a) })
	var faults []string
	switch {
	case jsapi.CodeOf(err) == jsapi.CodeNoStream:
		faults = []string{"it does not exist"}
	case err != nil:
		return fmt.Errorf("%s: %w: %w", s.name, ErrUnavailable, gaveUp(ctx, "$JS.API.STREAM.INFO.KV_"+s.name, err))
	case a.Config == nil:
		return fmt.Errorf("%s: %w: the answer has no configuration", s.name, ErrUnavailable)
	default:
		faults = s.faults(a.Config)
	}
	if len(faults) > 0 {
		s.proved.Store(0)
		return fmt.Errorf("%s: %w: %s", s.name, ErrShape, strings.Join(faults, "; "))
	}
	s.history.Store(a.Config.History != 1)
	s.proved.Store(epoch)
	return nil
}

func (s *Store) ready(ctx context.Context) error {
	if s.proved.Load() == s.reader.Stats().Reconnects+1 {
		return nil
	}
	return s.Prove(ctx)
}

func (b *bucket) faults(c *streamConfig) (faults []string) {
	refuse := func(wrong bool, text string) {
		if wrong {
			faults = append(faults, text)
		}
	}
	expires := slices.ContainsFunc(b.table, func(f Family) bool { return f.Expires })
	refuse(c.Mirror != nil, "it is a mirror")
	refuse(len(c.Sources) > 0, "it has sources")
	refuse(!slices.Equal(c.Subjects, []string{b.prefix + ">"}), "subjects must be exactly "+b.prefix+">")
	refuse(c.Transform != nil, "subject_transform must not be set")
	refuse(c.Retention != "limits", "retention must be limits")
	refuse(c.Storage != "file", "storage must be file")
	refuse(c.PersistMode == "async", "persist_mode must not be async")
	refuse(c.MaxAge > 0, "max_age (the bucket's ttl) must be 0")
	refuse(c.MaxMsgs > 0, "max_msgs must be unlimited")
	refuse(c.MaxBytes > 0, "max_bytes must be unlimited")
	refuse(c.NoAck, "no_ack must be off")
	refuse(c.Sealed, "it is sealed")
	refuse(c.DiscardPerKey, "discard_new_per_subject must be off")
	refuse(b.noDirect && c.AllowDirect, "allow_direct must be off")
	refuse(expires && !c.AllowTTL, "allow_msg_ttl must be on")
	refuse(expires && c.MarkerTTL > 0, "subject_delete_marker_ttl must be 0")
	refuse(expires && c.History != 1, "history must be 1, or an older value reappears when an entry expires")
	return faults
}
