//go:build integration && long && linux

package life_test

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

var (
	listedUsers = []string{"web.alice", "web.bob", "job.carol", "api.dave"}
	mintedUsers = []string{"web.erin", "job.frank", "api.grace", "ops.heidi"}
	allUsers    = slices.Concat(listedUsers, mintedUsers)
)

var policyKinds = []kind{
	{"apply", 6, allServers, nil, func(w *world, _ string) error { return w.apply("") }},
	{"edit", 2, allServers, nil, (*world).edit},
	{"add", 4, allServers, oneOf(listedUsers...), (*world).add},
	{"remove", 3, allServers, oneOf(listedUsers...), (*world).remove},
	{"renew", 4, allServers, oneOf(listedUsers...), (*world).renew},
	{"mint", 4, noServer, oneOf(mintedUsers...), func(w *world, user string) error { _, err := w.mint(user); return err }},
}

// policy is the operator's policy file. It survives the loss of the directory, as it would in version control.
type policy struct {
	users map[string]bool
	edits int
}

func newPolicy() policy { return policy{users: map[string]bool{"web.alice": true, "web.bob": true}} }

// The users of ops get full credentials, because mint leaves their list empty. So they depend on the account's signing key. The profile
// spare has no users, so an edit of it is unrelated to every credential.
const policyText = `policy: shop
streams:
  ORDERS: {subjects: "orders.>"}
profiles:
  web: {expires: 30d, publish: "orders.{user}"}
  job: {expires: 3d, publish: "jobs.{user}"}
  api: {expires: 120d, publish: "api.{user}"}
  ops: {expires: 60d, params: {hidden: list}, publish: "ops.{user}.>", deny: "ops.{user}.{hidden}"}
  spare: {publish: spare.%d}
users: {%s}
`

func (w *world) writePolicy() {
	users := slices.Sorted(maps.Keys(w.policy.users))
	byProfile := map[string][]string{}
	for _, user := range users {
		profile, name, _ := strings.Cut(user, ".")
		byProfile[profile] = append(byProfile[profile], name)
	}
	var lists []string
	for _, profile := range slices.Sorted(maps.Keys(byProfile)) {
		lists = append(lists, fmt.Sprintf("%s: [%s]", profile, strings.Join(byProfile[profile], ", ")))
	}
	if w.team != nil {
		w.git("work", "pull", "--ff-only", "origin", "main")
		defer w.publish("policy.yaml")
	}
	writeFile(w.path("work", "policy.yaml"), fmt.Sprintf(policyText, w.policy.edits, strings.Join(lists, ", ")))
	w.note("the policy lists %v and has had %d other edits", users, w.policy.edits)
}

// beginPolicy makes the directory, starts the servers and applies the policy.
func (w *world) beginPolicy() error {
	w.writePolicy()
	if r := w.cotalctl("apply", "policy.yaml", "--yes", "--offline"); r.code != 0 {
		return r.expect(no)
	}
	if err := w.installServers(); err != nil {
		return err
	}
	return w.apply("")
}

func (w *world) edit(string) error {
	w.policy.edits++
	w.behind = yes
	return w.apply("")
}

func (w *world) add(user string) error {
	w.policy.users[user] = true
	return w.apply("")
}

func (w *world) remove(user string) error {
	delete(w.policy.users, user)
	return w.apply("")
}

func (w *world) renew(user string) error {
	if !w.policy.users[user] {
		return nil
	}
	return w.apply(user)
}

// apply applies the policy, and replaces the credential of the user renew unless that is empty.
func (w *world) apply(renew string) error {
	incomplete := w.applyIsIncomplete(w.directory, renew)
	r := w.runApply(renew)
	if err := r.expect(incomplete); err != nil {
		return err
	}
	return w.noteApplied(r, renew)
}

// applyIsIncomplete says whether the next apply locks a user out during a gap. It has nothing to do for a user who is revoked already.
func (w *world) applyIsIncomplete(d directory, renew string) (locksOut answer) {
	for user := range d.applied {
		switch {
		case w.policy.users[user] && user != renew:
		case d.blocked[user]:
			locksOut = max(locksOut, perhaps)
		default:
			locksOut = yes
		}
	}
	if d.blocked[renew] { // the roster keeps a user who was revoked by hand
		locksOut = max(locksOut, perhaps)
	}
	return min(locksOut, w.inGap(d))
}

func (w *world) runApply(renew string) result {
	w.writePolicy()
	args := []string{"apply", "policy.yaml", "--yes", "--force"}
	if w.team != nil {
		args = append(args, "--out", "creds")
	}
	if renew != "" {
		args = append(args, "--renew", renew)
	}
	return w.online(args...)
}

// gapNote is a part of what a command prints about a gap.
const gapNote = "are not on record"

// noteApplied updates the model after an apply, and checks that each listed user has a file that is current.
func (w *world) noteApplied(r result, renew string) error {
	if noted, gap := is(strings.Contains(r.stdout+r.stderr, gapNote)), w.inGap(w.directory); gap != perhaps && noted != gap {
		return fault{"apply is wrong about whether there is a gap", r.stdout + r.stderr}
	}
	lockedOut := func(c *credential) bool {
		return w.directory.applied[c.user] && (!w.policy.users[c.user] || c.user == renew)
	}
	w.behind = max(w.behind, perhaps)
	if slices.ContainsFunc(w.unexpired(lockedOut), func(c *credential) bool { return c.state == current && c.unrecorded == "" }) {
		w.behind = yes
	}
	w.markRevokedByName(r, w.snapshot(), lockedOut)
	w.directory.applied = maps.Clone(w.policy.users)
	delete(w.directory.blocked, renew)
	for _, user := range slices.Sorted(maps.Keys(w.policy.users)) {
		path := w.path("work", "creds", user+".creds")
		if _, err := os.Stat(path); err == nil {
			if c := w.recordListed(path, user); c.state != revoked && c.expires.After(w.clock.now()) {
				continue
			}
		}
		if !w.directory.blocked[user] {
			return fault{"apply leaves a listed user without a valid credential", user + "\n" + r.stdout + r.stderr}
		}
	}
	return nil
}

// recordListed is record for a file that apply keeps up to date.
func (w *world) recordListed(path, user string) *credential {
	earlier := w.credentials
	c := w.record(path, user)
	if c.listed {
		return c
	}
	c.listed, w.behind = true, yes
	if slices.ContainsFunc(earlier, func(old *credential) bool { return old.key == c.key && old.state == revoked }) {
		w.report(fault{"apply renews a revoked key", c.file})
	}
	return c
}

func (w *world) mint(user string) (*credential, error) {
	profile, name, _ := strings.Cut(user, ".")
	args := []string{"mint", profile, "--set", "user=" + name, "-o", "minted.creds"}
	if profile == "ops" {
		args = append(args, "--set", "hidden=")
	}
	if r := w.cotalctl(args...); r.code != 0 {
		return nil, r.expect(no)
	}
	path := w.path("work", "minted.creds")
	c := w.record(path, user)
	return c, os.Remove(path)
}
