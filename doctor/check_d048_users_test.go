package doctor_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/doctor"
)

// linesOf returns the rows of one check as "VERDICT SERVER OBJECT: GOT". The verdict of a pass with a hint is "advice".
func linesOf(r *doctor.Report, id string) (lines []string) {
	for _, c := range r.Checks {
		if c.ID != id {
			continue
		}
		verdict := string(c.Status)
		if c.Status == doctor.Pass && c.Hint != "" {
			verdict = "advice"
		}
		lines = append(lines, strings.TrimSpace(verdict+" "+where(c)+" "+c.Object)+": "+c.Got)
	}
	return lines
}

// wantLines compares the rows of one check. The exit code must be 3 if one of them fails, and else 0.
func wantLines(t *testing.T, r *doctor.Report, id string, want []string) {
	t.Helper()
	if diff := cmp.Diff(want, linesOf(r, id)); diff != "" {
		t.Errorf("%s (-want +got):\n%s", id, diff)
	}
	code := 0
	if slices.ContainsFunc(want, func(line string) bool { return strings.HasPrefix(line, "fail") }) {
		code = 3
	}
	if r.ExitCode() != code {
		t.Errorf("exit %d, want %d: %q", r.ExitCode(), code, brief(r))
	}
}

func TestListedUsers(t *testing.T) {
	s := recorded(t)
	s.Taken = s.Taken.Truncate(time.Second) // like the times of a JWT
	const life = 40 * day
	user := func(profile, name string, left time.Duration) doctor.ListedUser {
		end := s.Taken.Add(left)
		return doctor.ListedUser{Name: name, Profile: profile, IssuedAt: end.Add(-life).Unix(), Expires: end.Unix()}
	}
	for _, tt := range []struct {
		name  string
		users []doctor.ListedUser
		want  []string
	}{
		{"nobody is listed", nil, nil},
		{"fresh", []doctor.ListedUser{user("web", "ann", life), user("web", "bob", life)}, []string{"pass - profile web: 2 listed users"}},
		{"a quarter is left", []doctor.ListedUser{user("web", "ann", life/4)}, []string{"pass - profile web: 1 listed user"}},
		{"less is left", []doctor.ListedUser{user("web", "ann", life/4-time.Second), user("web", "bob", life)},
			[]string{"advice - profile web: in the last quarter of their life: 1 of 2 listed users (ann)"}},
		{"a second is left", []doctor.ListedUser{user("web", "ann", time.Second)},
			[]string{"advice - profile web: in the last quarter of their life: 1 of 1 listed user (ann)"}},
		{"nothing is left", []doctor.ListedUser{user("web", "ann", 0)}, []string{"fail - profile web: expired: 1 of 1 listed user (ann)"}},
		{"expired beside overdue", []doctor.ListedUser{user("web", "eve", -day), user("web", "bob", day), user("web", "ann", -day)},
			[]string{"fail - profile web: expired: 2 of 3 listed users (ann, eve)"}},
		{"each profile has a row", []doctor.ListedUser{user("web", "ann", -day), user("job", "ann", life)},
			[]string{"pass - profile job: 1 listed user", "fail - profile web: expired: 1 of 1 listed user (ann)"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			wantLines(t, doctor.Judge(s, floors, doctor.Expect{Servers: 3, Users: tt.users}), "D048", tt.want)
		})
	}
}

func TestRevocationOfAllCountsInItsOwnAccount(t *testing.T) {
	s := recorded(t)
	addAccounts(s)
	for _, a := range s.Accounts[0].Accountz.Answers {
		a.Data.Revoked["*"] = s.Taken
	}
	expect := doctor.Expect{Servers: 3, Keys: map[string]string{"main": s.Accounts[0].Key, "other": s.Accounts[1].Key},
		Profiles: []doctor.Profile{{Name: "job", Account: "other"}, {Name: "web", Account: "main"}}}
	for _, p := range expect.Profiles {
		expect.Users = append(expect.Users, doctor.ListedUser{Name: "ann", Profile: p.Name, Revoked: true,
			IssuedAt: s.Taken.Add(-day).Unix(), Expires: s.Taken.Add(day).Unix()})
	}
	wantLines(t, doctor.Judge(s, floors, expect), "D048", []string{
		"advice - profile job: revoked by hand, so they cannot log in: 1 of 1 listed user (ann)",
		"fail - profile web: without a new credential since all users were revoked: 1 of 1 listed user (ann)",
	})
}
