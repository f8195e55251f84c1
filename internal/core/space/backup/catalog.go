package backup

import (
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// idTime is the time layout at the start of an id. It makes ids sort by age.
const idTime = "20060102T150405.000Z"

var (
	spaceForm = lazy.Regexp(`^[0-9A-Za-z][0-9A-Za-z_-]*$`)
	idForm    = lazy.Regexp(`^\d{8}T\d{6}\.\d{3}Z-[0-9a-f]{4}$`)
	partForm  = lazy.Regexp(`^(\d{6,}\.age|manifest\.json)$|^\.?(\d{6,}\.age|manifest\.json)\.tmp$`)
)

func partFile(index int) string { return fmt.Sprintf("%06d.age", index+1) }

func checkSpace(space string) error {
	if !spaceForm().MatchString(space) {
		return exit.Usage(fmt.Errorf("%.80q is not the name of a space", space), "a name has letters, digits, - and _")
	}
	return nil
}

// matchingNames returns the sorted names in a folder that match form. Other files belong to the user.
func matchingNames(ctx context.Context, s Store, folder string, form *regexp.Regexp) ([]string, error) {
	sizes, err := s.list(ctx, folder)
	return slice.Filter(sorted.Keys(sizes), form.MatchString), err
}

// Spaces lists the spaces that have a backup in the store, sorted.
func Spaces(ctx context.Context, s Store) (spaces []string, err error) {
	names, err := matchingNames(ctx, s, "", spaceForm())
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		ids, err := List(ctx, s, name)
		if err != nil {
			return nil, err
		}
		if len(ids) > 0 {
			spaces = append(spaces, name)
		}
	}
	return spaces, nil
}

// List returns the ids of a space's backups, oldest first. It ignores folders without a manifest.
func List(ctx context.Context, s Store, space string) (complete []string, err error) {
	if err := checkSpace(space); err != nil {
		return nil, err
	}
	ids, err := matchingNames(ctx, s, space, idForm())
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		files, err := s.list(ctx, path.Join(space, id))
		if err != nil {
			return nil, err
		}
		if _, ok := files[manifestFile]; ok {
			complete = append(complete, id)
		}
	}
	return complete, nil
}

// abandonedAfter is the age at which parts without a manifest are taken to be the remains of a killed backup.
const abandonedAfter = 24 * time.Hour

// Prune deletes old backups and abandoned parts, and returns their ids. It keeps m and the newest complete backups before m, keep in all. It
// counts and deletes only backups signed by m's operator, so an attacker's backups cannot push out real ones. If the streams were lost, it also
// keeps the last backup before the loss, calls spared with its id, and keeps the next backup as evidence of the loss.
func Prune(ctx context.Context, s Store, m Manifest, keep int, spared func(id string)) (dropped []string, err error) {
	ids, err := matchingNames(ctx, s, m.Space, idForm())
	if err != nil {
		return nil, err
	}
	later := m // the complete backup that follows the one at hand; the loop goes from newest to oldest
	var toDelete []string
	for _, id := range slices.Backward(ids) {
		if id >= m.ID {
			continue
		}
		folder := path.Join(m.Space, id)
		files, err := s.list(ctx, folder)
		if err != nil {
			return dropped, err
		}
		if !slices.ContainsFunc(sorted.Keys(files), partForm().MatchString) {
			continue
		}
		old, err := Find(ctx, s, m.Space, id)
		otherOperator := err == nil && old.Manifest.Operator != m.Operator
		switch { // an arm that ends with continue keeps the backup
		case errors.Is(err, ErrNotFound): // parts without a manifest
			if mayStillRun := id > m.Began.Add(-abandonedAfter).Format(idTime); mayStillRun {
				continue
			}
		case isRefused(err), otherOperator: // nothing shows that m's operator has made it
			continue
		case err != nil:
			return dropped, err
		case keep > 1: // more backups are to be kept; an incomplete one stays, but does not count
			if old.Manifest.completeIn(files) {
				keep--
				later = old.Manifest
			}
			continue
		case !old.Manifest.completeIn(files): // old and incomplete
		case m.lostBetween(old.Manifest, later): // the last backup before a loss: keep it, and the one after it
			toDelete = slices.DeleteFunc(toDelete, func(id string) bool { return id == later.ID })
			later = old.Manifest
			spared(id)
			continue
		default: // old and complete
			later = old.Manifest
		}
		toDelete = append(toDelete, id)
	}
	for _, id := range toDelete {
		if err := drop(ctx, s, path.Join(m.Space, id)); err != nil {
			return dropped, err
		}
		dropped = append(dropped, id)
	}
	return dropped, nil
}

// completeIn reports whether files has every part of a backup, with its size. It does not read the parts, which may be large.
func (m Manifest) completeIn(files map[string]int64) bool {
	for i, part := range m.Parts {
		if size, ok := files[partFile(i)]; !ok || size != part.Size {
			return false
		}
	}
	return true
}

// drop removes a backup's files, and its folder if that is then empty. The manifest goes first, so that no listed backup lacks a part.
func drop(ctx context.Context, s Store, folder string) error {
	if err := s.remove(ctx, path.Join(folder, manifestFile)); err != nil {
		return err
	}
	files, err := s.list(ctx, folder)
	if err != nil {
		return err
	}
	own := slice.Filter(sorted.Keys(files), partForm().MatchString)
	for _, file := range own {
		if err := s.remove(ctx, path.Join(folder, file)); err != nil {
			return err
		}
	}
	if len(own) < len(files) {
		return nil
	}
	return s.remove(ctx, folder)
}

// lostBetween guesses whether the servers lost their store between two backups: most messages were in streams that are gone, or whose sequence
// has restarted. It ignores the streams that m, the newest backup, has in memory, because every server restart empties them.
func (m Manifest) lostBetween(earlier, later Manifest) bool {
	now := m.streams()
	then := later.streams()
	var all, lost uint64
	for id, s := range earlier.streams() {
		if now[id].InMemory {
			continue
		}
		all += s.Messages
		if then[id].LastSeq < s.LastSeq {
			lost += s.Messages
		}
	}
	return lost > all/2
}

// streams returns the streams by their account's key and their name.
func (m Manifest) streams() map[[2]string]Stream {
	all := map[[2]string]Stream{}
	for _, account := range m.Accounts {
		for _, s := range account.Streams {
			all[[2]string{account.Key, s.Name}] = s
		}
	}
	return all
}

// BeforeLoss returns the id of the newest backup after which the streams seem lost, or "". earlier lists the ids before m, newest first.
func BeforeLoss(ctx context.Context, s Store, m Manifest, earlier []string) string {
	const limit = 64 // each backup costs a request
	for _, id := range earlier[:min(len(earlier), limit)] {
		old, err := Find(ctx, s, m.Space, id)
		if err != nil || old.Manifest.Operator != m.Operator {
			continue
		}
		if m.lostBetween(old.Manifest, m) {
			return id
		}
		m = old.Manifest
	}
	return ""
}
