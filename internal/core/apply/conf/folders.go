package conf

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

// A configuration keeps no secret after it is delivered. So a folder that has missed a run can only get its file from another folder.

// holdsIn returns the text of a login's file in a folder, or nil unless that is its secret.
func (l *login) holdsIn(folder target.Out) []byte {
	text, err := target.ReadFile(folder.Path(l.file()))
	if err != nil || !l.matchesSecret(text) {
		return nil
	}
	return text
}

// only returns the login with one of its keys.
func (l *login) only(id string) *login {
	return &login{User: l.User, Kind: l.Kind, ID: id, Hash: l.Hash}
}

// folderWith returns a folder of this run or an earlier one that has a login's secret, or "".
func (r *rollout) folderWith(l *login) target.Out {
	for _, folder := range append([]target.Out{r.Out}, r.Folders...) {
		if l.holdsIn(folder) != nil {
			return folder
		}
	}
	return ""
}

// hasOtherFile reports whether this run's folder has another secret for a login's user.
func (r *rollout) hasOtherFile(l *login) bool {
	text, err := target.ReadFile(r.Out.Path(l.file()))
	return err == nil && !l.matchesSecret(text)
}

// planCatchUp replaces a file of this run's folder that a run with another folder has outdated.
func (r *planner) planCatchUp(l *login) {
	if l.file() == "" || l.Secret != "" {
		return
	}
	current := l.only(l.ID)
	rewritten := slices.ContainsFunc(r.manifestsWithOld(l), func(m target.Manifest) bool { return m.Rewritten })
	if rewritten && current.holdsIn(r.Out) != nil {
		l.Old.Ends = 0 // its clients get their time anew
	}
	outgoing := l.Old != nil && l.only(l.Old.ID).holdsIn(r.Out) != nil
	revoked := slices.ContainsFunc(r.rec.Spent[l.User], func(spent *login) bool { return spent.file() == l.file() && spent.holdsIn(r.Out) != nil })
	if !outgoing && !revoked {
		r.noteElsewhere(current)
		return
	}
	switch from := r.folderWith(current); {
	case from != "":
		l.Secret = strings.TrimSpace(string(current.holdsIn(from)))
		if l.Old != nil {
			l.Old.Ends = 0 // its clients get their time anew
		}
	case revoked && !r.isDelivered():
		r.say(apply.Look, apply.Note, l.User, "its file in "+show.Name(string(r.Out))+" has a login that was replaced: copy the new one there, or delete it")
	case revoked:
		r.stranded = append(r.stranded, l.User)
		r.say(apply.Look, apply.Unmet, l.User, "its file in "+show.Name(string(r.Out))+" has a login that was replaced")
	}
}

// isDelivered reports whether the run hands the files of its folder on, so that a replaced login would reach a client.
func (r *planner) isDelivered() bool {
	return r.Manifests != nil && slices.ContainsFunc(r.Manifests(""), func(m target.Manifest) bool { return m.Rewritten })
}

// noteElsewhere says where a file is that this run's folder lacks. It is not copied, because each folder may be for other users.
func (r *planner) noteElsewhere(l *login) {
	if len(r.Folders) < 2 || !slices.Contains(r.Folders, r.Out) {
		return
	}
	if _, err := os.Lstat(r.Out.Path(l.file())); err == nil {
		return
	}
	if from := r.folderWith(l); from != "" {
		r.say(apply.Look, apply.Note, l.User, "has no file in "+show.Name(string(r.Out))+": copy it from "+show.Name(string(from)))
	}
}

// planForeignFolder is for a new folder whose files for this policy's users are all another's, as those of another environment.
func (r *planner) planForeignFolder(writes bool) {
	if slices.Contains(r.Folders, r.Out) {
		return
	}
	var others []string
	for _, l := range sorted.Values(r.rec.Logins) {
		if l.file() == "" || l.Secret != "" { // planFiles looks at those that the run writes
			continue
		}
		if l.holdsIn(r.Out) != nil {
			return
		}
		if r.hasOtherFile(l) {
			others = append(others, l.User)
		}
	}
	if len(others) == 0 {
		r.noteEmptyFolder()
		return
	}
	if writes {
		r.items = append(r.items, r.Out.Occupied(others[0]))
		return
	}
	r.warn(apply.Note, "check --out: the files of "+apply.Names(others)+" in "+show.Name(string(r.Out))+" do not work here, and may be another deployment's")
	if r.Disown != nil {
		r.Disown()
	}
}

// noteEmptyFolder is for a new folder that gets none of the files which exist.
func (r *planner) noteEmptyFolder() {
	for _, l := range sorted.Values(r.rec.Logins) {
		if l.file() == "" || l.Secret != "" {
			continue
		}
		if from := r.folderWith(l); from != "" {
			r.warn(apply.Note, show.Name(string(r.Out))+" gets only new secrets, because a configuration keeps none: copy the others from "+
				show.Name(string(from)))
		}
		return
	}
}

// manifestsWithOld returns the Secrets that have a login's key from before a renewal.
func (r *planner) manifestsWithOld(l *login) []target.Manifest {
	if l.Old == nil || r.Manifests == nil {
		return nil
	}
	return slice.Filter(r.Manifests(l.User), func(m target.Manifest) bool { return l.only(l.Old.ID).matchesSecret(m.Secret) })
}

// planRetirement removes the key from before a renewal, unless a folder still has it.
func (r *planner) planRetirement(l *login) {
	holders := slice.Map(r.manifestsWithOld(l), func(m target.Manifest) string { return m.Path })
	if folder := r.folderWith(l.only(l.Old.ID)); folder != "" {
		holders = append(holders, folder.Path(l.file()))
	}
	if len(holders) > 0 {
		r.say(apply.Look, apply.Note, l.User, "the key from before its renewal stays valid while "+show.Name(holders[0])+
			" has it: replace that file by the new one, or delete it")
		return
	}
	l.Old = nil
	r.say(apply.Remove, apply.Change, l.User, "the key from before its renewal is removed")
}

// keepSpent remembers the revoked logins that a folder still has.
func (r *rollout) keepSpent(ended []*login) {
	all := slices.Concat(append(sorted.Values(r.rec.Spent), ended)...)
	held := slice.Filter(all, func(l *login) bool { return r.folderWith(l) != "" })
	r.rec.Spent = slice.Group(held, func(l *login) string { return l.User })
}

func (r *rollout) checkStranded() error {
	if len(r.stranded) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("the servers refuse the files of %s in %s, and no known folder has the new ones", apply.Names(r.stranded),
		show.Name(string(r.Out))), "copy them there, or make new ones with --renew NAME")
}
