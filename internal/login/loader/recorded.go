package loader

import (
	"io/fs"
	"os"
	"sync"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/login"
)

// Records adds the revocations on record to each version of some rules. It is safe for concurrent use.
type Records struct {
	At      target.State
	Damaged func(error) // the revocations that were last read stay

	mu      sync.Mutex
	file    fs.FileInfo // of the record as it was last read; nil if there was none
	revoked *issuer.Revoked
}

// AddTo makes rules that have not decided yet refuse whom the records refuse.
func (r *Records) AddTo(rules *login.Rules) {
	rules.Files = append(rules.Files, issuer.RecordPath(r.At))
	origin := login.OriginOf(rules)
	var mu sync.Mutex
	var from *issuer.Revoked
	var list *login.Rules
	origin.Recorded = func(anew bool) *login.Rules {
		mu.Lock()
		defer mu.Unlock()
		if !anew {
			return list
		}
		if now := r.current(); now != from {
			from = now
			list = &login.Rules{Contract: rules.Contract, Issuers: rules.Issuers, List: rules.List}
			addRevoked(list, now.Without(origin.Logins.Revoked))
		}
		return list
	}
	origin.Recorded(true)
}

// current reads the record if it was replaced.
func (r *Records) current() *issuer.Revoked {
	r.mu.Lock()
	defer r.mu.Unlock()
	file, _ := os.Stat(issuer.RecordPath(r.At)) // Recorded reports it
	if r.revoked != nil && isUnchanged(r.file, file) {
		return r.revoked
	}
	r.file = file
	record, err := issuer.Recorded(r.At)
	if err != nil && r.Damaged != nil {
		r.Damaged(err)
	}
	if err == nil || r.revoked == nil {
		r.revoked = new(record.AllRevoked())
	}
	return r.revoked
}

func isUnchanged(was, is fs.FileInfo) bool {
	if was == nil || is == nil {
		return was == is
	}
	return os.SameFile(was, is) && was.ModTime().Equal(is.ModTime()) && was.Size() == is.Size()
}
