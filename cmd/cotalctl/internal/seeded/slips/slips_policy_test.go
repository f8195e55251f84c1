//go:build integration

package slips

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// version is the policy of one commit.
type version struct {
	index    int      // among the commits of main
	profiles []string // apart from root, whose user reads the stream's settings
	users    []string // such as web.u1
	grants   []string // such as web.a, which lets web.u1 publish to web.a.u1
	days     int      // max_age of the stream
}

// topics can be granted and withdrawn.
var topics = []string{"a", "b"}

func firstVersion() version {
	return version{profiles: []string{"web"}, users: []string{"web.ann", "web.bob"}, grants: []string{"web.a"}, days: 1}
}

// queueUser has a grant that no scoped key can express, so the account's signing key signs its credential.
const queueUser = "queue.w"

// listed includes users who never leave, so that no change removes more than half of the users.
func (v version) listed() []string {
	return slices.Concat(v.users, []string{"root.r", "web.one", "web.two", queueUser})
}

func (v version) text() string {
	profiles := "  root: {admin: true}\n  queue: {subscribe: {subject: 'jobs.{user}', queue: workers}}\n"
	users := "  root: [r]\n  queue: [w]\n"
	for _, profile := range v.profiles {
		subjects := slice.Map(append(below(profile, v.grants), "own"), func(topic string) string { return "'" + profile + "." + topic + ".{user}'" })
		profiles += fmt.Sprintf("  %s: {publish: [%s]}\n", profile, strings.Join(subjects, ", "))
		if names := below(profile, v.listed()); len(names) > 0 {
			users += fmt.Sprintf("  %s: [%s]\n", profile, strings.Join(names, ", "))
		}
	}
	return fmt.Sprintf(`policy: shop
streams:
  EVENTS: {subjects: events.>, max_age: 1h}
profiles:
%susers:
%senvironments:
  staging:
    streams:
      EVENTS: {max_age: 2h}
  prod:
    streams:
      EVENTS: {max_age: %dd}
`, profiles, users, v.days)
}

// below returns the second parts of the names that begin with a profile.
func below(profile string, names []string) (parts []string) {
	for _, name := range sorted.Set(names) {
		if part, is := strings.CutPrefix(name, profile+"."); is {
			parts = append(parts, part)
		}
	}
	return parts
}

// toggled returns a new list, which has the name if the old one lacks it, and lacks it otherwise.
func toggled(names []string, name string) []string {
	if slices.Contains(names, name) {
		return slice.Filter(names, func(other string) bool { return other != name })
	}
	return append(slices.Clone(names), name)
}

func (w *world) head() version { return w.commits[len(w.commits)-1] }

// edit commits one drawn change.
func (w *world) edit() {
	v := w.head()
	switch n := w.dice.IntN(8); {
	case n == 0:
		v.days++
	case n <= 2:
		v.grants = toggled(v.grants, pick(w, v.profiles...)+"."+pick(w, topics...))
	case len(v.users) == 3 || n <= 4 && len(v.users) > 0:
		v.users = toggled(v.users, pick(w, v.users...))
	case n == 5:
		profile := fmt.Sprint("p", w.serial)
		v.profiles = toggled(v.profiles, profile)
		v.users = toggled(v.users, profile+".first")
	default:
		v.users = toggled(v.users, fmt.Sprint(pick(w, v.profiles...), ".u", w.serial))
	}
	w.commit(v)
}

func (w *world) commit(v version) {
	v.index = len(w.commits)
	w.commits = append(w.commits, v)
	w.commitIn("work", v)
	w.git("work", "branch", fmt.Sprint("v", v.index))
}

func (w *world) commitIn(checkout string, v version) {
	w.serial++
	w.write(w.path(checkout+"/policy.yaml"), v.text())
	w.git(checkout, "add", ".")
	w.git(checkout, "commit", "-m", "Change the policy")
	fmt.Fprintf(&w.log, "%s$ git commit %+v\n", checkout, v)
}

// clone makes a new checkout of a commit.
func (w *world) clone(v version, flag string) string {
	w.serial++
	checkout := fmt.Sprintf("clone%d-v%d", w.serial, v.index)
	w.git("", "clone", "--template=", flag, "--branch", fmt.Sprint("v", v.index), "file://"+w.path("work"), checkout)
	if w.target == "state" {
		w.git(checkout, "remote", "set-url", "origin", w.path("origin"))
	}
	return checkout
}
