package space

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

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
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
	maxContents  = 512 << 20 // bytes; an agent takes about 2,000

	// streamsAtOnce is how many streams are copied concurrently. It bounds memory use, since a server sends up to 8 MiB of each ahead.
	streamsAtOnce = 4

	// ownContract is the folder next to a restored space's record that contains its contract, unless the contract is embedded.
	ownContract = "contract"
)

func streamPart(account string, i int) string { return fmt.Sprintf("streams/%s/%d", account, i) }

// Inventory is the streams of a space with their durables, by the name of the account.
type Inventory map[string][]snapshot.Stream

// In fails unless got has every stream, message and durable of i, except those that have expired since.
func (i Inventory) In(got Inventory) error {
	for _, account := range sorted.Keys(i) {
		for _, want := range i[account] {
			at := slices.IndexFunc(got[account], func(s snapshot.Stream) bool { return s.Name == want.Name })
			if at < 0 {
				return fmt.Errorf("account %s: stream %s is missing", account, want.Name)
			}
			if err := want.In(got[account][at]); err != nil {
				return fmt.Errorf("account %s: %w", account, err)
			}
		}
	}
	return nil
}

// Inventory reads the state of every stream and durable. It also works after [Space.Shut].
func (s *Space) Inventory() (Inventory, error) {
	out := Inventory{}
	return out, s.eachAccount(snapshot.Reading(), nil, func(a *keydir.Account, c *snapshot.Client) error {
		names, err := c.Names(s.env.Context)
		if err != nil {
			return err
		}
		streams := make([]snapshot.Stream, len(names))
		out[a.Name] = streams
		return s.atOnce(len(names), func(ctx context.Context, i int) (err error) {
			streams[i], err = c.Inspect(ctx, names[i])
			return err
		})
	})
}

// eachAccount calls do for each account that has JetStream, in turn. The connection may publish to the given subjects, and its credential
// lasts long enough to transfer streams.
func (s *Space) eachAccount(subjects []string, streams Inventory, do func(*keydir.Account, *snapshot.Client) error) error {
	own, err := s.writer().InOrder()
	if err != nil {
		return err
	}
	for _, a := range own {
		if !a.Claims.Limits.IsJSEnabled() || s.info.Callout && a.Account == keydir.CalloutAccount {
			continue
		}
		c, err := s.streamsOf(a, subjects, streams[a.Name])
		if err == nil {
			err = do(a, c)
			c.Conn.Close()
		}
		if err != nil {
			return fmt.Errorf("account %s: %w", a.Name, err)
		}
	}
	return nil
}

func (s *Space) atOnce(n int, do func(ctx context.Context, i int) error) error {
	group, ctx := errgroup.WithContext(s.env.Context)
	group.SetLimit(streamsAtOnce)
	for i := range n {
		group.Go(func() error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return do(ctx, i)
		})
	}
	return group.Wait()
}

// inRounds calls do for every stream, in ascending order of round. Streams of the same round and account run concurrently.
func (s *Space) inRounds(streams Inventory, subjects []string, round func(snapshot.Stream) int,
	do func(ctx context.Context, c *snapshot.Client, part string, stream *snapshot.Stream) error,
) error {
	rounds := map[int]bool{}
	for _, stream := range slices.Concat(slices.Collect(maps.Values(streams))...) {
		rounds[round(stream)] = true
	}
	for _, now := range slices.Sorted(maps.Keys(rounds)) {
		err := s.eachAccount(subjects, streams, func(a *keydir.Account, c *snapshot.Client) error {
			own := streams[a.Name]
			return s.atOnce(len(own), func(ctx context.Context, i int) error {
				if round(own[i]) != now {
					return nil
				}
				return do(ctx, c, streamPart(a.Name, i), &own[i])
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// backupRound orders the snapshots of a running space. Streams that refer to messages come before the streams with those messages, so
// nothing in a backup points past the end of a stream.
func backupRound(s snapshot.Stream) int {
	switch {
	case s.Copies():
		return 0
	case strings.HasPrefix(s.Name, "KV_"):
		return 1
	}
	return 2
}

// Export writes the space into a backup and commits it. The caller aborts the backup after an error. It also works after [Space.Shut].
func (s *Space) Export(w *backup.Writer) (backup.Manifest, error) {
	if err := s.servers.checkStreamsAreLocal(); err != nil {
		return backup.Manifest{}, err
	}
	if note, err := s.dir.Restoring(s.name); err != nil || note != nil && note.Stage < keydir.RestoreProven {
		return backup.Manifest{}, cmp.Or(err, Record{s.info, s.req.Dir, s.name}.Here())
	}
	err := s.dir.SignerReady() // before the long copy
	if err != nil {
		return backup.Manifest{}, err
	}
	var all contents
	if all.Streams, err = s.takeStreams(w); err != nil {
		return backup.Manifest{}, err
	}
	m := backup.Manifest{Space: s.name, ID: w.ID, Contract: s.contract.Name}
	if all.Bundle, m.Accounts, err = s.bundle(all.Streams); err != nil { // read last, to include revocations and keys added during the copy
		return m, err
	}
	if m.InAgent, err = s.keysInAgent(); err != nil {
		return m, err
	}
	text, err := json.Marshal(all)
	if err == nil && len(text) > maxContents {
		err = fmt.Errorf("the files and durables of space %s have %d bytes, but the limit is %d", s.name, len(text), maxContents)
	}
	if err != nil {
		return m, err
	}
	part, err := w.Part(contentsPart)
	if err != nil {
		return m, err
	}
	_, err = part.Write(text)
	if err := cmp.Or(err, part.Close()); err != nil {
		return m, err
	}
	operator, err := s.dir.OperatorSigner()
	if err != nil {
		return m, err
	}
	defer operator.Wipe()
	m.Ended = s.env.Now()
	return m, w.Commit(m, operator)
}

func (s *Space) takeStreams(w *backup.Writer) (Inventory, error) {
	streams, err := s.Inventory()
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
	err = s.whileUnlocked(func() error { return s.inRounds(streams, snapshot.Reading(), backupRound, take) })
	if snapshot.Gone(err) {
		return nil, exit.Failed(err, "it was deleted meanwhile: run it again")
	}
	if errors.Is(err, snapshot.ErrStalled) {
		return nil, exit.Failed(err, "run it again, or write to a local folder and copy that")
	}
	return streams, err
}

// bundle reads the space's files after merging in the servers' account JWTs. It also lists the accounts for the manifest.
func (s *Space) bundle(streams Inventory) (*keydir.Bundle, []backup.Account, error) {
	own, err := s.writer().InOrder()
	if err != nil {
		return nil, nil, err
	}
	var listed []backup.Account
	for _, a := range own {
		if _, _, err := s.takeOver(a); err != nil {
			return nil, nil, err
		}
		listed = append(listed, backup.Account{Name: a.Name, Key: a.Public, Streams: s.listed(streams[a.Name])})
	}
	slices.SortFunc(listed, func(a, b backup.Account) int { return cmp.Compare(a.Name, b.Name) })
	b, err := s.dir.Bundle(s.name)
	if err != nil {
		return nil, nil, err
	}
	keydir.NoteMaxPayload(b, s.servers.maxPayload())
	if filepath.IsAbs(b.Info.Contract) {
		err = s.addContract(b)
	}
	if s.req.Shared {
		keydir.StampShared(b)
	} else if err == nil {
		err = keydir.Stamp(s.dir, s.name, b)
	}
	return b, listed, err
}

func (s *Space) listed(streams []snapshot.Stream) []backup.Stream {
	out := []backup.Stream{}
	for _, stream := range streams {
		state := stream.Kept().State
		if stream.State.Messages > state.Messages {
			fmt.Fprintf(s.env.Notes, "cotalctl: warning: the %d messages of stream %s are not in the backup: nats-server %s cannot snapshot "+
				"a memory stream\n", stream.State.Messages, stream.Name, stream.Server)
		}
		out = append(out, backup.Stream{Name: stream.Name, Messages: state.Messages, Bytes: state.Bytes, FirstSeq: state.FirstSeq,
			LastSeq: state.LastSeq, Durables: len(stream.Durables), InMemory: stream.Settings().Storage == "memory"})
	}
	return out
}

// addContract adds the contract as it was provisioned to the bundle, in the place where every release looks for it, and points the record at
// that copy.
func (s *Space) addContract(b *keydir.Bundle) error {
	from, to := Record{b.Info, s.req.Dir, s.name}, ownContract
	if version, err := from.version(); err != nil {
		return err
	} else if version != "" {
		from = from.at(version)
	}
	texts, policy := contractTexts(from.Contract)
	if len(texts) == 0 {
		return fmt.Errorf("the contract of space %s is not at %s", s.name, from.Contract)
	}
	maps.DeleteFunc(b.Files, func(name string, _ []byte) bool { return strings.HasPrefix(name, ownContract+"/") })
	for name, text := range texts {
		b.Files[path.Join(ownContract, name)] = text
		if policy {
			to = path.Join(ownContract, name)
		}
	}
	b.Info.Contract = "./" + to
	return nil
}
