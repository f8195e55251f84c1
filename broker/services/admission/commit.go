package admission

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Intent describes a write to a record of the mediator's endpoint. The record is a lease, or the status of a svc, goal or cp.
type Intent struct {
	Key          string
	BaseRevision uint64 // 0 creates the record
	Value        []byte // JSON
}

// Apply writes an intent by compare-and-set, with the writer's own login. [store.Store.Update] has this signature.
type Apply func(ctx context.Context, key string, value []byte, baseRevision uint64) (uint64, error)

// Commit makes a guarded write: it first gets an accepted obligation of the class self, and then applies the intent. If the record has
// changed, the error is an [ep.Conflict]: read it and decide again. Repeating an intent reuses its obligation.
func (m *Mediator) Commit(ctx context.Context, c Claim, in Intent, apply Apply) error {
	canonical, err := ep.Canonical(in.Value)
	if err == nil {
		_, err = CommitClass(m.endpoint, in.Key)
	}
	if err != nil {
		return ep.Refuse(ep.BadRequest, "%.200s: %v", in.Key, err)
	}
	want := ep.Obligation{Decision: ep.BySelf, CommitKey: in.Key, CommitBaseRevision: &in.BaseRevision, CommitDigest: ep.Digest(canonical),
		CommitValue: ep.CommitValue{Enc: "b64u", Bytes: base64.RawURLEncoding.EncodeToString(in.Value)}}
	id := strings.TrimPrefix(ep.Digest(fmt.Appendf(nil, "v1 %s %d %s", in.Key, in.BaseRevision, want.CommitDigest)), "sha256:")
	proof, err := m.admit(ctx, c, id, want)
	if err != nil {
		return err
	}
	ctx, cancel := proof.Within(ctx)
	defer cancel()
	r := proof.row
	if err := m.Advance(ctx, &r, ep.Accepted); err != nil {
		return err
	} else if r.State == ep.Rejected {
		return ep.Refuse(ep.FailedPrecondition, "a retirement or a policy change has rejected the commit of %s", in.Key)
	}
	landed, err := m.Finish(ctx, &r, apply)
	if err == nil && !landed {
		return ep.Errorf(ep.Conflict, ep.Unknown, "%s has changed since revision %d", in.Key, in.BaseRevision)
	}
	return err
}

// Recover resolves the commits that a writer's predecessor left open: it finishes accepted ones and rejects provisional ones. The writer
// calls it before its first [Mediator.Commit].
func (m *Mediator) Recover(ctx context.Context, writer ep.Caller, apply Apply) error {
	for e, err := range m.records.List(ctx, ep.Join("oblig.*", ep.Token(m.endpoint), writer.Tokens(), "*"), 0) {
		var r Row
		if err == nil {
			r, err = Parse(m.space, e)
		}
		if err == nil && r.Decision == ep.BySelf {
			if err = m.Advance(ctx, &r, ep.Rejected); err == nil && r.State == ep.Accepted {
				_, err = m.Finish(ctx, &r, apply)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Finish moves an accepted entry of the class self to terminal, and reports whether the record has the entry's value. If apply is nil, a commit
// that has not been written yet stays open.
func (m *Mediator) Finish(ctx context.Context, r *Row, apply Apply) (landed bool, err error) {
	if _, err := CommitClass(m.endpoint, r.CommitKey); err != nil {
		return false, damaged(r.Key(), err)
	}
	for {
		e, err := m.get(ctx, r.CommitKey)
		if err != nil {
			return false, err
		}
		if landed = digests(e.Data, r.CommitDigest); landed || e.Seq > *r.CommitBaseRevision || r.State != ep.Accepted {
			return landed, m.Advance(ctx, r, ep.Terminal)
		} else if e.Seq < *r.CommitBaseRevision {
			return false, fmt.Errorf("%s is older than the revision that %s builds on", r.CommitKey, r.Key())
		} else if apply == nil {
			return false, nil
		}
		value, err := m.resolve(ctx, *r)
		if err != nil {
			return false, err
		}
		if _, err := apply(ctx, r.CommitKey, value, e.Seq); err == nil {
			return true, m.Advance(ctx, r, ep.Terminal)
		} else if !errors.Is(err, store.ErrLost) {
			return false, err
		}
	}
}

// resolve returns the value that an entry commits, after checking its digest.
func (m *Mediator) resolve(ctx context.Context, r Row) ([]byte, error) {
	value, _ := base64.RawURLEncoding.DecodeString(r.CommitValue.Bytes) // a decoding error fails the digest check
	if key := r.CommitValue.Key; key != "" {
		if !strings.HasPrefix(key, "policy."+ep.Token(m.endpoint)+".") {
			return nil, damaged(r.Key(), "its value refers to a record that can change")
		}
		e, err := m.get(ctx, key)
		if value = e.Data; err != nil {
			return nil, err
		}
	}
	if !digests(value, r.CommitDigest) {
		return nil, damaged(r.Key(), "its value does not match its digest")
	}
	return value, nil
}

func digests(value []byte, digest string) bool {
	canonical, err := ep.Canonical(value)
	return err == nil && ep.Digest(canonical) == digest
}

// commitClasses lists the kinds of record that an obligation may commit. Each has the names of its key's tokens between the endpoint and
// the final spec or status.
var commitClasses = map[string][]string{
	"svc-status":   {"instance"},
	"goal-status":  {"cOwner", "cActor", "cUid", "goalId"},
	"cp-status":    {"token"},
	"lease-spec":   {"pool", "cOwner", "cActor", "cUid", "id"},
	"lease-status": {"pool", "cOwner", "cActor", "cUid", "id"},
}

// CommitClass converts a key into the parameter commit of the profile drain-applier. It rejects keys of other endpoints and of other kinds,
// so that a forged entry cannot overwrite a head or a policy.
func CommitClass(endpoint, key string) (map[string]any, error) {
	refusal := errors.New("a commit may write only a lease or the status of a svc, goal or cp, and only for its own endpoint")
	tokens := strings.Split(key, ".")
	class := tokens[0] + "-" + tokens[len(tokens)-1]
	names := commitClasses[class]
	if names == nil || len(tokens) != len(names)+3 || tokens[1] != ep.Token(endpoint) {
		return nil, refusal
	}
	fields := map[string]any{"endpoint": endpoint}
	for i, name := range names {
		if fields[name] = tokens[i+2]; !ep.ValidID(tokens[i+2]) {
			return nil, refusal
		}
	}
	return map[string]any{class: fields}, nil
}
