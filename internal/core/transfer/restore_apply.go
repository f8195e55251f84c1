package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// apply runs the steps of a restore. Each step can be repeated, and i.note records the finished ones.
func (i *importer) apply() error {
	steps := []func() error{i.mark, i.unpack, i.clear, func() error { return i.WhileUnlocked(i.fill) }}
	if i.note.Stage >= keydir.RestoreProven {
		keepFlags := func() error { return i.reach(i.note.Stage) }
		steps = []func() error{keepFlags, i.refill}
	}
	if err := target.InTurn(steps...); err != nil || i.want.StayShut {
		return err
	}
	err := target.InTurn(i.settleCredentials, i.repeatLockouts, func() error { return Unblock(i.Space) })
	if err != nil {
		fmt.Fprintln(i.Env.Notes, "cotalctl: note: the streams are restored, but clients may be unable to connect until you run this again")
	}
	return err
}

func (i *importer) partOf(account, stream string) string {
	return streamPart(account, slices.IndexFunc(i.Streams[account], func(s snapshot.Stream) bool { return s.Name == stream }))
}

func (i *importer) reach(stage int) error {
	i.note.Stage = max(i.note.Stage, stage)
	write := func(d *keydir.Dir) error { return d.NoteRestoring(i.Name, i.note) }
	if !i.Dir.Locked() { // see [Space.WhileUnlocked]
		return space.Edit(i.Env, i.Dir.Path(), space.UntilFree, write)
	}
	return write(i.Dir)
}

// mark writes the progress note, the contract, and then the record with the Away mark. The contract comes before the record because a
// starting broker loads the contract of every record.
func (i *importer) mark() error {
	for _, public := range sorted.Keys(i.Bundle.Seeds) {
		if had, err := i.Dir.HasSeed(public); err != nil {
			return err
		} else if !had && !slices.Contains(i.note.Seeds, public) {
			i.note.Seeds = append(i.note.Seeds, public)
		}
	}
	if err := i.reach(keydir.RestoreFiles); err != nil {
		return err
	}
	folder, replicas := filepath.Join(i.Dir.Path(), "spaces", i.Name), i.Info.Replicas
	var err error
	switch own, isOwn := strings.CutPrefix(i.Info.Contract, "./"); {
	case i.note.Keep:
		i.Info = *i.note.Before
	case isOwn:
		i.Info.Contract, err = i.copyContract(own, folder)
	case record.ManagedByApply(record.Record{SpaceInfo: i.Info, Space: i.Name}):
		_, err = i.copyContract(filepath.Base(i.Info.Contract), folder)
	}
	if err != nil {
		return err
	}
	i.Info.Away, i.Info.Replicas = i.note.Mark, replicas
	return i.WriteRecord()
}

// unpack writes the backup's files. It first makes the servers refuse connections to the new accounts, because server.conf may preload
// those accounts as soon as the directory has them.
func (i *importer) unpack() error {
	if i.note.Before == nil {
		for id, c := range i.claims() {
			held, err := i.Servers.JWTsOf(c.Subject)
			if err == nil {
				err = pushBlocked(i.Space, i.Bundle.Accounts[id], held, passage, nil)
			}
			if err != nil {
				return err
			}
		}
	}
	if err := i.Update(func(r accounts.Locked) error { return r.Restore(i.Bundle, i.note) }); err != nil {
		return err
	}
	if i.note.Before != nil {
		if err := Block(i.Space); err != nil {
			return err
		}
	}
	return i.WriteConfig()
}

// clear deletes the streams that are not restored yet: empty ones, and partial ones from a killed run.
func (i *importer) clear() error {
	if !i.again {
		if err := i.checkEmpty(); errors.Is(err, errHoldsMessages) { // a client published before the account was shut
			return errors.Join(err, giveUp(i.Space, i.note))
		} else if err != nil {
			return err
		}
	}
	if err := i.reach(keydir.RestoreStreams); err != nil {
		return err
	}
	return deleteStreams(i.Space, i.again, func(account, name string) bool { return !slices.Contains(i.note.Done, i.partOf(account, name)) })
}

func deleteStreams(s *space.Space, cutOff bool, chosen func(account, name string) bool) error {
	return eachAccount(s, snapshot.Deleting(), nil, func(a *keydir.Account, c *snapshot.Client) error {
		names, err := c.Names(s.Env.Context)
		if err != nil {
			return err
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !chosen(a.Name, name) })
		if cutOff {
			c.Settle(s.Env.Context, names)
		}
		return atOnce(s, len(names), func(ctx context.Context, n int) error { return c.Delete(ctx, names[n]) })
	})
}

// restoreRound returns a stream's place in the restore order: it comes before its mirrors and the streams that source from it.
func restoreRound(s snapshot.Stream) int {
	if s.Copies() {
		return 1
	}
	return 0
}

// fill restores the streams, and verifies those that an earlier run restored.
func (i *importer) fill() error {
	done := slices.Clone(i.note.Done)
	proven := i.note.Stage >= keydir.RestoreProven // clients may have changed those since
	var mu sync.Mutex
	err := inRounds(i.Space, i.Streams, snapshot.Restoring(), restoreRound, func(ctx context.Context, c *snapshot.Client, name string, stream *snapshot.Stream) error {
		if slices.Contains(done, name) {
			if proven {
				return nil
			}
			if got, err := c.Inspect(ctx, stream.Name); err == nil && stream.Kept().In(got) == nil {
				return nil
			}
			if err := c.Delete(ctx, stream.Name); err != nil { // e.g. a restarted server lost its memory streams
				return err
			}
		}
		part, err := i.backup.Part(ctx, name)
		if err != nil {
			return err
		}
		defer part.Close()
		rewound, err := c.Restore(ctx, *stream, part)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		i.noteLosses(*stream, rewound)
		space.ReportStep(i.Env, streamAction(strings.Split(name, "/")[1], *stream))
		i.note.Done = append(i.note.Done, name)
		return i.reach(keydir.RestoreStreams)
	})
	if err != nil && i.note.Stage == keydir.RestoreOpening {
		return exit.Failed(err, "the space stays closed to clients: run the command again to continue")
	} else if err != nil {
		return exit.Failed(err, "the space stays closed to clients: run the command again to continue, or abandon the restore with --undo")
	}
	return i.reach(keydir.RestoreProven)
}

func (i *importer) noteLosses(s snapshot.Stream, rewound []string) {
	if len(rewound) > 0 {
		fmt.Fprintf(i.Env.Notes, "cotalctl: warning: %d durables of stream %s, such as %s, deliver from their start again: the snapshot of "+
			"nats-server %s does not have them\n", len(rewound), s.Name, rewound[0], s.Server)
	}
	if i.Servers.Broker != nil && s.Settings().Storage == "memory" && s.Kept().State.Messages > 0 {
		fmt.Fprintf(i.Env.Notes, "cotalctl: warning: the messages of stream %s are in memory, and are lost when this command exits: no broker is running\n", s.Name)
	}
}

// beginOpening records that clients may be admitted, after which the restore cannot be undone. It also creates the policy's keys in the
// system account, which backups do not contain.
func beginOpening(s *space.Space, note *keydir.Restoring) error {
	if note.Stage < keydir.RestoreProven {
		return exit.Refused(fmt.Errorf("the restore of space %s is not finished", s.Name), "run it again to continue, or abandon it")
	}
	note.Stage = keydir.RestoreOpening
	if err := s.Dir.NoteRestoring(s.Name, note); err != nil {
		return err
	}
	if err := target.InTurn(s.AddPlaneCreds, s.RestoreAdmin); err != nil || note.Keep {
		return err
	}
	system, err := s.SystemKeys()
	if err != nil {
		return err
	}
	return s.ApplySystem(system)
}

// ErrNoImport says that a space has no unfinished import.
var ErrNoImport = errors.New("no unfinished restore")

// GiveUpImport removes everything that an unfinished import created. It fails once clients may have been admitted.
func GiveUpImport(env *space.Env, req space.Request) error {
	none := exit.Refused(fmt.Errorf("space %s has %w", req.Name, ErrNoImport), "")
	if rec, err := record.Read(req.Dir, req.Name); err != nil || rec.Away == "" {
		return cmp.Or(err, none)
	}
	req.Away, req.Unread = true, true
	s, err := space.Open(env, req, space.ToUndoRestore)
	if err != nil {
		return err
	}
	defer s.Close()
	note, err := s.Dir.Restoring(s.Name)
	switch {
	case err != nil || note == nil:
		return cmp.Or(err, none)
	case note.Stage == keydir.RestoreOpening:
		return exit.Refused(fmt.Errorf("space %s is restored, and clients may have used it", s.Name), "run the restore again to finish it")
	}
	return giveUp(s, note)
}

// giveUp undoes a restore. Servers do not allow deleting an account, so a new space's accounts stay there and refuse connections.
func giveUp(s *space.Space, note *keydir.Restoring) error {
	if note.Stage >= keydir.RestoreStreams {
		cutOff := note.Stage == keydir.RestoreStreams
		note.Stage, note.Done = keydir.RestoreStreams, nil
		if err := s.Dir.NoteRestoring(s.Name, note); err != nil {
			return err
		}
		if err := deleteStreams(s, cutOff, func(string, string) bool { return true }); err != nil {
			return err
		}
		note.Stage = keydir.RestoreFiles
		if err := s.Dir.NoteRestoring(s.Name, note); err != nil {
			return err
		}
	}
	if note.Before == nil {
		return s.Update(func(accounts.Locked) error { return s.Dir.DropUnpacked(s.Name, note) })
	}
	if note.Before.Away == "" {
		if err := unblockAccounts(s); err != nil {
			return err
		}
	}
	if note.Keep {
		s.Info = *note.Before
	} else {
		fmt.Fprintf(s.Env.Notes, "cotalctl: warning: the backup was newer, and its files stay in space %s: restore again, or apply your policy or contract\n",
			s.Name)
	}
	s.Info.Away = note.Before.Away
	if err := s.WriteRecord(); err != nil {
		return err
	}
	return s.Dir.NoteRestoring(s.Name, nil)
}
