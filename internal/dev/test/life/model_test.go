//go:build integration && long && linux

package life_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// state says what the servers must do with a credential until it expires.
type state int

const (
	current state = iota // admit it
	revoked              // refuse it
	unknown              // either: the manual promises nothing, or the test has already reported a fault
)

// credential is a file that a command has issued.
type credential struct {
	file            string // the test's own copy, relative to the folder "work"
	text            string
	user, key       string // the user's name and public key
	issued, expires time.Time
	secret          bool // it is no JWT, but a secret that the plane exchanges for login tokens
	lifecycle       int  // of a principal
	listed          bool // apply issued it, and not mint
	signingKey      int  // the number of the account's signing key, or scopedKey

	state      state
	revokedAt  time.Time
	revokedBy  string // the kind of step
	wasRefused bool   // the servers have refused it since the revocation
	unrecorded string // why the space directory does not know it: afterBackup or afterCopy

	triedExpired bool
}

const (
	scopedKey   = -1
	afterBackup = "issued after the restored backup"
	afterCopy   = "issued after the directory was copied"
)

// directory is what the model knows of a space directory.
type directory struct {
	applied     map[string]bool // the listed users at the last apply
	blocked     map[string]bool // users who may have been revoked outside apply, so that apply need not issue them a credential
	lifecycles  map[string]int  // the active principals
	gapEnd      time.Time       // until then, credentials that the directory does not know may be valid
	key, oldKey int             // the numbers of the signing keys; they differ during a rotation
	rootOffline bool            // the operator's root key has been taken
}

func newDirectory() directory {
	return directory{applied: map[string]bool{}, blocked: map[string]bool{}, lifecycles: map[string]int{}}
}

func (d directory) clone() directory {
	d.applied, d.blocked, d.lifecycles = maps.Clone(d.applied), maps.Clone(d.blocked), maps.Clone(d.lifecycles)
	return d
}

// snapshot is a backup, or a copy of the directory.
type snapshot struct {
	directory
	taken    time.Time
	recorded map[*credential]bool
}

func (w *world) snapshot() *snapshot {
	s := &snapshot{w.directory.clone(), w.clock.now(), map[*credential]bool{}}
	for _, c := range w.credentials {
		s.recorded[c] = c.unrecorded == ""
	}
	return s
}

// record adds the credential in a file to the model, unless the model has it already.
func (w *world) record(path, user string) *credential {
	return w.recordText(string(must.Get(os.ReadFile(path))), filepath.Ext(path), user)
}

func (w *world) recordText(text, extension, user string) *credential {
	if i := slices.IndexFunc(w.credentials, func(c *credential) bool { return c.text == text }); i >= 0 {
		return w.credentials[i]
	}
	c := &credential{text: text, user: user, signingKey: scopedKey, secret: extension == ".secret"}
	c.file = fmt.Sprintf("../issued/%d-%s%s", len(w.credentials)+1, user, extension)
	writeFile(w.path("work", c.file), text)
	w.credentials = append(w.credentials, c)
	if c.secret {
		c.expires = w.clock.start.Add(250 * year)
		w.note("keep the new secret as %s", c.file)
		return c
	}
	claims := must.Get(jwt.DecodeUserClaims(must.Get(jwt.ParseDecoratedJWT([]byte(text)))))
	c.key, c.issued, c.expires = claims.Subject, time.Unix(claims.IssuedAt, 0), time.Unix(claims.Expires, 0)
	if !claims.HasEmptyPermissions() {
		c.signingKey = w.directory.key
	}
	w.note("keep the new credential as %s; it expires on day %.2f", c.file, days(c.expires.Sub(w.clock.start)))
	return c
}

// unexpired returns the credentials that match and are valid for at least another minute.
func (w *world) unexpired(match func(*credential) bool) (list []*credential) {
	soon := w.clock.now().Add(time.Minute)
	for _, c := range w.credentials {
		if c.expires.After(soon) && match(c) {
			list = append(list, c)
		}
	}
	return list
}

func anyCredential(*credential) bool { return true }

func ofUser(name string) func(*credential) bool {
	return func(c *credential) bool { return c.user == name }
}

// markRevoked notes that a command has revoked the matching credentials.
func (w *world) markRevoked(match func(*credential) bool) {
	for _, c := range w.credentials {
		if match(c) && c.state != revoked {
			c.state, c.revokedAt, c.revokedBy, c.wasRefused = revoked, w.clock.now(), w.steps[len(w.steps)-1].kind, false
		}
	}
}

// markRevokedByName is markRevoked for a command that takes a user's name. If the command exited with exitIncomplete, it has promised nothing
// for keys that the directory does not know.
func (w *world) markRevokedByName(r result, from *snapshot, match func(*credential) bool) {
	w.markRevoked(func(c *credential) bool { return match(c) && (r.code == 0 || w.knowsKey(from, c)) })
	w.excuse(match)
}

// knowsKey reports whether a directory knows a credential, or the listed user's key that was renewed to it. The plane finds all secrets.
func (w *world) knowsKey(d *snapshot, c *credential) bool {
	var newest *credential
	for _, other := range w.credentials {
		if other.listed && other.user == c.user && d.recorded[other] {
			newest = other
		}
	}
	return d.recorded[c] || c.secret || newest != nil && newest.key == c.key && d.applied[c.user]
}

// excuse stops judging the current credentials that match, because a command may have revoked them.
func (w *world) excuse(match func(*credential) bool) {
	for _, c := range w.unexpired(match) {
		if c.state == current {
			c.state = unknown
		}
	}
}

// beginGap notes that the directory has lost a part of the space's history. It allows a day for servers with slow clocks.
func (w *world) beginGap() { w.directory.gapEnd = w.clock.now().Add(w.scenario.longestLifetime + day) }

// inGap says whether credentials that a directory does not know may still be valid.
func (w *world) inGap(d directory) answer {
	left := d.gapEnd.Sub(w.clock.now())
	if left.Abs() < 10*time.Minute {
		return perhaps
	}
	return is(left > 0)
}

// dueTimes returns the future instants at which something expires, is to be renewed, or may be forgotten, in order.
func (w *world) dueTimes() []time.Time {
	due := []time.Time{w.renewed.Add(systemLifetime / 2), w.renewed.Add(systemLifetime), w.directory.gapEnd}
	for _, c := range w.credentials {
		if !c.secret {
			due = append(due, c.expires, c.expires.Add(day))
		}
		if c.listed && c.state == current {
			due = append(due, c.expires.Add(-c.expires.Sub(c.issued)/3))
		}
	}
	slices.SortFunc(due, time.Time.Compare)
	return slices.DeleteFunc(due, w.clock.now().After)
}

func days(d time.Duration) float64 { return float64(d) / float64(day) }
