package transfer

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// refill restores the streams that the servers have lost since an earlier run restored and verified them.
func (i *importer) refill() error {
	lost, err := i.lostParts()
	if err != nil || len(lost) == 0 {
		return err
	}
	if err := Block(i.space); err != nil {
		return err
	}
	if lost, err = i.lostParts(); err != nil { // a client may have created a lost stream before the block
		return err
	}
	fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: the servers have lost %s since the last run; what clients have added there is not restored\n",
		textfmt.Count(len(lost), "stream"))
	i.progress.Done = nil // becomes all parts but the lost ones
	for _, account := range sorted.Keys(i.Streams) {
		for n := range i.Streams[account] {
			if part := streamPart(account, n); !slices.Contains(lost, part) {
				i.progress.Done = append(i.progress.Done, part)
			}
		}
	}
	if err := i.saveProgress(keydir.RestoreProven); err != nil {
		return err
	}
	const interrupted = true // an earlier refill may have been killed
	isChosen := func(account, name string) bool { return slices.Contains(lost, i.partOf(account, name)) }
	if err := deleteStreams(i.space, interrupted, isChosen); err != nil {
		return err
	}
	return i.space.WhileUnlocked(i.restoreStreams)
}

// lostParts returns the names of the backup's parts whose streams must be restored again.
func (i *importer) lostParts() (lost []string, err error) {
	err = eachAccount(i.space, access{subjects: snapshot.Reading()}, func(a *keydir.Account, c *snapshot.Client) error {
		names, err := c.Names(i.space.Env.Context)
		for n := 0; err == nil && n < len(i.Streams[a.Name]); n++ {
			want := i.Streams[a.Name][n]
			gone := !slices.Contains(names, want.Name)
			if !gone {
				gone, err = i.isLost(c, want, streamPart(a.Name, n))
			}
			if gone {
				lost = append(lost, streamPart(a.Name, n))
			}
		}
		return err
	})
	return lost, err
}

// isLost reports whether an existing stream must be restored again. It returns false if refill could delete a message that a client has stored.
func (i *importer) isLost(c *snapshot.Client, want snapshot.Stream, part string) (bool, error) {
	unfinished := !slices.Contains(i.progress.Done, part) // a refill was killed before it finished this stream
	got, err := c.Info(i.space.Env.Context, want.Name)
	lastInBackup := want.Kept().State.LastSeq
	switch {
	case unfinished && snapshot.Gone(err):
		return true, nil
	case err != nil:
		return false, err
	case unfinished: // restore it again, unless a client has added a message
		return got.State.LastSeq <= lastInBackup, nil
	case got.State.LastSeq >= lastInBackup: // it has reached the backup's last message
		return false, nil
	case got.State.Messages == 0 || i.progress.Stage < keydir.RestoreOpening: // it is empty, or no client has been admitted yet
		return true, nil
	}
	fmt.Fprintf(i.space.Env.Notes, "cotalctl: warning: stream %s lacks the restored messages, and stays so because clients have "+
		"stored others in it\n", want.Name)
	return false, nil
}
