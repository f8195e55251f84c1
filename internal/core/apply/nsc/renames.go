package nsc

import (
	"path/filepath"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// planRenames gives the listed users of renamed profiles their new names, in the record and among the store's users.
func (r *rollout) planRenames() error {
	r.RenameUsers(&r.rec.Roster)
	for _, name := range sorted.Keys(r.rec.Filed) {
		if next := r.Renames.Of(name); r.rec.Users[name] == nil && r.rec.Users[next] != nil {
			r.rec.Filed[next] = r.rec.Filed[name]
		}
	}
	names := map[[2]string]string{} // a run that was stopped may have renamed only the record, so files are matched by key
	for name, m := range r.rec.Admitted() {
		names[identityOf(name, m.Newest().User)] = name
	}
	ours := r.recordedUsers()
	for _, a := range r.accounts {
		for _, name := range sorted.Keys(a.users) {
			u := a.users[name]
			next := names[identityOf(name, u.User)]
			other, taken := a.users[next]
			taken = taken && !ours[[2]string{next, other.User}] || other.User == u.User // a revoked user of that name gives way
			if taken || next == "" || r.rec.Users[name] != nil {
				continue
			}
			path := filepath.Join(r.store.usersDir(a.name), next+".jwt")
			r.moves = append(r.moves, [2]string{u.path, path})
			u.path = path
			a.users[next] = u
			delete(a.users, name)
		}
	}
	return nil
}

// identityOf returns what a rename leaves of a user.
func identityOf(name, key string) [2]string {
	_, own, _ := strings.Cut(name, ".")
	return [2]string{own, key}
}

func (r *rollout) renameFiles() error {
	for _, move := range r.moves {
		if err := files.Rename(move[0], move[1]); err != nil {
			return err
		}
	}
	return nil
}
