package nsc

import (
	"os"
	"path/filepath"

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
	for _, a := range r.accounts {
		for _, name := range sorted.Keys(a.users) {
			next, u := r.Renames.Of(name), a.users[name]
			_, taken := a.users[next]
			if m := r.rec.Users[next]; taken || m == nil || m.Newest().User != u.User || r.rec.Users[name] != nil {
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

func (r *rollout) renameFiles() error {
	for _, move := range r.moves {
		if err := os.Rename(move[0], move[1]); err != nil {
			return err
		}
	}
	return nil
}
