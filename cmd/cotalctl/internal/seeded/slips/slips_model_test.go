//go:build integration

package slips

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// credential is a file as it was delivered. Its holder keeps it for ever.
type credential struct {
	user, key, file, text string
	login                 nats.Option
}

func (c credential) profile() string { return strings.Split(c.user, ".")[0] }

// status is what a target knows of a credential. When a restore joins two, the greater one counts.
type status int

const (
	unrecorded status = iota // it was issued in the gap of a restore, and may work
	valid
	recorded // it may have stopped working, and a revocation must find it
	ended
)

// model is what a target must know. A copy and a backup each have their own.
type model struct {
	inForce   version
	previous  *version
	status    map[int]status  // by the index in world.credentials
	revoked   map[string]bool // listed users who get no new credential
	lost      bool            // this is the copy, before the restore
	reapplied bool            // a job has run in the copy, and none since the restore
	gap       bool
}

func (m model) snapshot() model {
	m.status = maps.Clone(m.status)
	m.revoked = maps.Clone(m.revoked)
	return m
}

func isMinted(user string) bool { return strings.Contains(user, ".minted") }

// mark raises the status of some credentials on record, and reports whether that has changed one.
func (w *world) mark(to status, matches func(credential) bool) (changed bool) {
	for i, c := range w.credentials {
		if w.status[i] != unrecorded && w.status[i] < to && matches(c) {
			w.status[i] = to
			changed = true
		}
	}
	return changed
}

// usersOnRecord returns those who have a credential to revoke, apart from the user of the test itself.
func (w *world) usersOnRecord() (users []string) {
	for i, c := range w.credentials {
		if w.status[i] == valid && c.user != "root.r" {
			users = append(users, c.user)
		}
	}
	return sorted.Set(users)
}

// receive reads a delivered file, which must work from now on, unless its user is revoked.
func (w *world) receive(user, file string) {
	text := rig.ReadText(w.T, file)
	i := slices.IndexFunc(w.credentials, func(c credential) bool { return c.text == text })
	isNew := i < 0
	pair := natstest.Must(nkeys.ParseDecoratedNKey([]byte(text)))(w)
	key := natstest.Must(pair.PublicKey())(w)
	w.recoverKey(user, key) // a renewal within the same second gives the same text
	if isNew {
		if w.target == "conf" { // a key from before a renewal is kept only while a folder has it
			w.mark(recorded, func(c credential) bool { return c.file == file })
		}
		i = len(w.credentials)
		w.credentials = append(w.credentials, credential{user, key, file, text, rig.LoginOf(w, file)})
	}
	switch {
	case w.revoked[user] && isNew:
		w.status[i] = ended
	case w.revoked[user]:
	case w.status[i] == ended:
		w.Fatalf("the job has left a revoked credential in %s", file)
	default:
		w.status[i] = valid
	}
}

// recoverKey is for a file with a key from the gap. The job has taken that key on record, and so must end the one that it replaced.
func (w *world) recoverKey(user, key string) {
	var seen []status
	for i, c := range w.credentials {
		if c.key == key {
			seen = append(seen, w.status[i])
		}
	}
	if len(seen) > 0 && slices.Max(seen) == unrecorded {
		w.mark(ended, func(c credential) bool { return c.user == user })
	}
}

// collect reads the folder of a job. A configuration has no secrets, so it owes a file only to a user who has no valid key.
func (w *world) collect(folder string) {
	w.leavers = slice.Filter(w.leavers, func(user string) bool { return slices.Contains(w.inForce.listed(), user) })
	for _, user := range w.inForce.listed() {
		files := natstest.Must(filepath.Glob(w.path(folder + "/" + user + ".*")))(w)
		switch {
		case len(files) == 1:
			w.receive(user, files[0])
		case w.revoked[user], slices.Contains(w.leavers, user):
		case w.target == "conf" && (user == "root.r" || slices.Contains(w.usersOnRecord(), user)):
		default:
			w.Fatalf("got %d files of %s in %s, want 1", len(files), user, folder)
		}
	}
}

// judge logs in with every credential that was ever delivered.
func (w *world) judge() {
	for _, pattern := range []string{"work/.cotal", "work/creds", "clone*/.cotal", "clone*/creds"} {
		if found := natstest.Must(filepath.Glob(w.path(pattern)))(w); len(found) > 0 && !slices.Contains(w.folders, pattern) {
			w.Fatalf("a second deployment or folder has appeared: %v", found)
		}
	}
	if w.stop == nil {
		return
	}
	for i, c := range w.credentials {
		switch works := w.works(c); {
		case works && w.status[i] == ended:
			w.Fatalf("%s still logs in with the key %.8s from %s", c.user, c.key, c.file)
		case !works && w.status[i] == valid:
			w.Fatalf("%s is locked out with the key %.8s from %s", c.user, c.key, c.file)
		}
	}
}

// works reports whether the server admits a credential. If so, it also checks what that user can do and see.
func (w *world) works(c credential) bool {
	nc, err := nats.Connect(w.url(), c.login, nats.CustomInboxPrefix("_INBOX_root"), connect.Quiet(), nats.NoReconnect(), nats.Timeout(rig.Patience))
	if errors.Is(err, nats.ErrAuthorization) {
		return false
	}
	natstest.OK(w, err)
	defer nc.Close()
	switch {
	case w.reapplied: // either side may lead until the next job
	case c.user == "root.r":
		w.checkStream(nc)
	default:
		w.checkGrants(nc, c.user)
	}
	return true
}

func (w *world) checkStream(nc *nats.Conn) {
	if w.lost {
		return
	}
	js := natstest.Must(natstest.LegacyJetStream(nc))(w)
	got := natstest.Must(js.StreamInfo("EVENTS"))(w).Config.MaxAge
	if want := time.Duration(w.inForce.days) * 24 * time.Hour; got != want {
		w.Fatalf("max_age: got %v, want %v", got, want)
	}
}

func (w *world) checkGrants(nc *nats.Conn, user string) {
	profile, name, _ := strings.Cut(user, ".")
	for _, topic := range topics {
		grant := profile + "." + topic
		natstest.OK(w, nc.Publish(grant+"."+name, nil))
		got := !rig.RefusedBy(w, nc, grant+"."+name)
		if want := slices.Contains(w.inForce.grants, grant); got != want {
			w.Fatalf("%s has the grant %s: got %t, want %t", user, grant, got, want)
		}
	}
}
