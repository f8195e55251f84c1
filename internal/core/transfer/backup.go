package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// contents is the part of a backup that holds the space's files and the list of its streams. Each stream's data is in another part.
type contents struct {
	Bundle  *keydir.Bundle `json:"space"`
	Streams Inventory      `json:"streams"`
}

const (
	contentsPart = "space.json"
	maxContents  = 512 << 20 // bytes; a principal with its durables takes about 2,000
)

func streamPart(account string, i int) string { return fmt.Sprintf("streams/%s/%d", account, i) }

// backupRound orders the snapshots of a running space. Streams that refer to messages come before the streams with those messages, so
// nothing in a backup points past the end of a stream.
func backupRound(s snapshot.Stream) int {
	switch {
	case s.Copies(): // a mirror, or a stream with sources
		return 0
	case strings.HasPrefix(s.Name, "KV_"): // a key-value bucket
		return 1
	}
	return 2
}

// Export writes the space into a backup and commits it. The caller aborts the backup after an error. Export also works after [Block].
func Export(s *space.Space, w *backup.Writer) (backup.Manifest, error) {
	progress, err := s.Dir.Restoring(s.Name)
	if err != nil {
		return backup.Manifest{}, err
	}
	if progress != nil && progress.Stage < keydir.RestoreProven { // the streams are half restored; Here returns the "is migrating" error
		return backup.Manifest{}, record.Record{SpaceInfo: s.Info, Dir: s.Request.Dir, Space: s.Name}.Here()
	}
	if err := s.Dir.SignerReady(); err != nil { // fail now, not after the long copy
		return backup.Manifest{}, err
	}
	var content contents
	if content.Streams, err = takeStreams(s, w); err != nil {
		return backup.Manifest{}, err
	}
	manifest := backup.Manifest{Space: s.Name, ID: w.ID, Contract: s.Contract.Name}
	if content.Bundle, manifest.Accounts, err = readBundle(s, content.Streams); err != nil { // last, to include revocations and keys added meanwhile
		return manifest, err
	}
	if manifest.InAgent, err = keysInAgent(s); err != nil {
		return manifest, err
	}
	text, err := json.Marshal(content)
	if err == nil && len(text) > maxContents {
		err = fmt.Errorf("the files and durables of space %s have %d bytes, but the limit is %d", s.Name, len(text), maxContents)
	}
	if err != nil {
		return manifest, err
	}
	part, err := w.Part(contentsPart)
	if err != nil {
		return manifest, err
	}
	_, err = part.Write(text)
	if err := cmp.Or(err, part.Close()); err != nil {
		return manifest, err
	}
	operator, err := s.Dir.OperatorSigner()
	if err != nil {
		return manifest, err
	}
	defer operator.Wipe()
	manifest.Ended = s.Env.Now()
	return manifest, w.Commit(manifest, operator)
}

// takeStreams writes a snapshot of each stream into the backup, and returns the streams as they were at their snapshots.
func takeStreams(s *space.Space, w *backup.Writer) (Inventory, error) {
	streams, err := ReadInventory(s)
	if err != nil {
		return nil, err
	}
	take := func(ctx context.Context, c *snapshot.Client, name string, stream *snapshot.Stream) error {
		part, err := w.Part(name)
		if err != nil {
			return err
		}
		*stream, err = c.Take(ctx, stream.Name, part)
		return cmp.Or(err, part.Close())
	}
	err = s.WhileUnlocked(func() error {
		return inRounds(s, access{subjects: snapshot.Reading(), streams: streams}, backupRound, take)
	})
	if snapshot.Gone(err) {
		return nil, exit.Failed(err, "it was deleted meanwhile: run it again")
	}
	if errors.Is(err, snapshot.ErrStalled) {
		return nil, exit.Failed(err, "run it again, or write to a local folder and copy that")
	}
	return streams, err
}

// readBundle stores the servers' changes of the accounts in the directory, and then reads the space's files. It also lists the accounts.
func readBundle(s *space.Space, streams Inventory) (*keydir.Bundle, []backup.Account, error) {
	all, err := s.Writer().InOrder()
	if err != nil {
		return nil, nil, err
	}
	var listed []backup.Account
	for _, a := range all {
		if _, _, err := mergeServerChanges(s, a); err != nil {
			return nil, nil, err
		}
		listed = append(listed, backup.Account{Name: a.Name, Key: a.Public, Streams: manifestStreams(s, streams[a.Name])})
	}
	slices.SortFunc(listed, func(a, b backup.Account) int { return cmp.Compare(a.Name, b.Name) })
	b, err := s.Dir.Bundle(s.Name)
	if err != nil {
		return nil, nil, err
	}
	keydir.NoteMaxPayload(b, s.Servers.MaxPayload())
	if filepath.IsAbs(b.Info.Contract) { // the contract is outside the space's folder
		err = addContract(s, b)
	}
	// The stamp tells a later restore where the backup was made: in a team's shared copy of the directory (docs/team.md), or in this directory.
	if s.Request.Shared {
		keydir.StampShared(b)
	} else if err == nil {
		err = keydir.Stamp(s.Dir, s.Name, b)
	}
	return b, listed, err
}

func manifestStreams(s *space.Space, streams []snapshot.Stream) []backup.Stream {
	out := []backup.Stream{}
	for _, stream := range streams {
		state := stream.Kept().State // what the backup has of the stream
		if stream.State.Messages > state.Messages {
			fmt.Fprintf(s.Env.Notes, "cotalctl: warning: the %d messages of stream %s are not in the backup: nats-server %s cannot snapshot "+
				"a memory stream\n", stream.State.Messages, stream.Name, stream.Server)
		}
		out = append(out, backup.Stream{Name: stream.Name, Messages: state.Messages, Bytes: state.Bytes, FirstSeq: state.FirstSeq,
			LastSeq: state.LastSeq, Durables: len(stream.Durables), InMemory: stream.Settings().Storage == "memory"})
	}
	return out
}

// addContract adds the provisioned contract to the bundle, at the path where every release looks, and points the bundle's record there.
func addContract(s *space.Space, b *keydir.Bundle) error {
	from, to := record.Record{SpaceInfo: b.Info, Dir: s.Request.Dir, Space: s.Name}, record.RestoredContract
	if version, err := record.StoredVersion(from); err != nil {
		return err
	} else if version != "" {
		from = record.AtVersion(from, version)
	}
	texts, isPolicy := record.ContractFiles(from.Contract)
	if len(texts) == 0 {
		return fmt.Errorf("the contract of space %s is not at %s", s.Name, from.Contract)
	}
	maps.DeleteFunc(b.Files, func(name string, _ []byte) bool { return strings.HasPrefix(name, record.RestoredContract+"/") })
	for name, text := range texts {
		b.Files[path.Join(record.RestoredContract, name)] = text
		if isPolicy {
			to = path.Join(record.RestoredContract, name)
		}
	}
	b.Info.Contract = "./" + to
	return nil
}

// keysInAgent lists the keys of the operator and of the space's accounts that are in an ssh-agent. The directory has no seeds for them.
func keysInAgent(s *space.Space) (found []backup.AgentKey, err error) {
	add := func(role, public string) {
		key, keyErr := keydir.AgentKey(s.Dir, public)
		err = errors.Join(err, keyErr)
		if key != nil {
			found = append(found, backup.AgentKey{Role: role, Key: public, Fingerprint: key.Fingerprint()})
		}
	}
	all, err := s.Writer().InOrder()
	add("the key of the operator", s.Dir.SignerKey())
	for _, a := range all {
		add("the key of account "+a.Name, a.Public)
		for _, public := range sorted.Keys(a.Claims.SigningKeys) {
			role := "a signing key of account " + a.Name
			if scope := jwtplan.ScopeIn(a.Claims, public); scope != nil {
				role = "the signing key of " + scope.Role
			}
			add(role, public)
		}
	}
	return found, err
}
