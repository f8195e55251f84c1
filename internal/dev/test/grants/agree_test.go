//go:build integration

package grants

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/explain"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

// unnamed is a stream that no grant or deny names.
const unnamed = "UNNAMED"

// tally collects the cases of a property.
type tally struct {
	cases  map[string]int // by kind
	faults []string
}

// newTally reports the shortest faults when the test ends. Each of the kinds must have a case by then.
func newTally(t *testing.T, kinds ...string) *tally {
	c := &tally{cases: map[string]int{}}
	t.Cleanup(func() {
		t.Logf("cases: %v", c.cases)
		for _, kind := range kinds {
			if c.cases[kind] == 0 {
				t.Errorf("no case of %q", kind)
			}
		}
		slices.SortFunc(c.faults, func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
		if len(c.faults) > 0 {
			t.Errorf("%d cases fail; the shortest:\n%s", len(c.faults), strings.Join(c.faults[:min(12, len(c.faults))], "\n"))
		}
	})
	return c
}

func (c *tally) check(kind string, ok bool, format string, args ...any) {
	c.cases[kind]++
	if !ok {
		c.faults = append(c.faults, kind+": "+fmt.Sprintf(format, args...))
	}
}

// answers asks who-can each question once.
type answers struct {
	*input.Input
	holders map[[2]string]map[string]*whocan.Grantee
}

func open(t *testing.T, paths ...string) *answers {
	in := must.Get(input.Open(audit.Config{}, paths...))
	if len(in.Partial) > 0 {
		t.Fatalf("not read: %v", in.Partial)
	}
	return &answers{in, map[[2]string]map[string]*whocan.Grantee{}}
}

func (a *answers) lists(op, stream string, u user) (listed, direct bool) {
	key := [2]string{op, stream}
	if a.holders[key] == nil {
		a.holders[key] = map[string]*whocan.Grantee{}
		q := must.Get(whocan.Parse(op, "stream:"+stream))
		for _, h := range must.Get(whocan.Can(a.Input, q)).Holders {
			a.holders[key][h.User] = h
		}
	}
	h := a.holders[key][u.name]
	return h != nil, h != nil && !h.Indirect
}

// widened returns a user with one more "*", with an earlier ">", and without its denies.
func (g *generator) widened(u user) (wider []user) {
	add := func(allow string, deny []string) {
		w := u
		w.name = fmt.Sprint(u.name, "w", len(wider))
		w.pub.Allow = []string{allow}
		w.pub.Deny = deny
		if w.String() != u.String() {
			wider = append(wider, w)
		}
	}
	add(u.pub.Allow[0], nil)
	tokens := strings.Split(u.pub.Allow[0], ".")
	add(strings.Join(slices.Concat(tokens[:g.IntN(len(tokens))], []string{">"}), "."), u.pub.Deny)
	at := g.IntN(len(tokens))
	if tokens[at] != ">" {
		tokens[at] = "*"
		add(strings.Join(tokens, "."), u.pub.Deny)
	}
	return wider
}

func TestWideningRemovesNobody(t *testing.T) {
	inEachDomain(t, func(t *testing.T, domain string) {
		g := newGenerator(t, domain)
		users := g.publishers()
		wider := slice.Map(users, g.widened)
		a := open(t, writeConfig(t, domain, append(slices.Concat(wider...), users...)), g.resources)
		for _, op := range []string{"read", "write"} {
			t.Run(op, func(t *testing.T) {
				c := newTally(t, "ORDERS", "KV_rates")
				for _, stream := range []string{"ORDERS", "KV_rates"} {
					for i, u := range users {
						before, _ := a.lists(op, stream, u)
						if !before {
							continue
						}
						for _, w := range wider[i] {
							after, _ := a.lists(op, stream, w)
							c.check(stream, after, "lists %v, but not %v", u.pub, w.pub)
						}
					}
				}
			})
		}
	})
}

var (
	readingLine = regexp.MustCompile(`^(reads|pulls from|backs up|publishes to every subject, the JetStream API)`)
	storeWords  = regexp.MustCompile(`any stream or bucket|every subject|stream ([^ ,]+)`)
)

// explainedReads returns the streams that explain says a user reads, with "*" for any.
func explainedReads(in *input.Input, u *input.User) (streams []string) {
	described := (&explain.User{User: u, Input: in}).Describe()
	for _, line := range slice.Filter(described.User.May, readingLine.MatchString) {
		for _, m := range storeWords.FindAllStringSubmatch(line, -1) {
			streams = append(streams, cmp.Or(m[1], "*"))
		}
	}
	return streams
}

// No file describes the streams here, because only who-can compares a filter with a stream's subjects.
func TestDirectReadersAgree(t *testing.T) {
	inEachDomain(t, func(t *testing.T, domain string) {
		c := newTally(t, "users: direct true", "users: direct false", "explain: direct true", "explain: direct false")
		for users := range slices.Chunk(newGenerator(t, domain).publishers(), 250) {
			a := open(t, writeConfig(t, domain, users))
			reads := map[string]map[string][]string{"users": {}, "explain": {}}
			for _, row := range whocan.List(a.Input, nil).Users {
				reads["users"][row.User] = row.Reads
			}
			for _, u := range a.Users {
				reads["explain"][u.Called] = explainedReads(a.Input, u)
			}
			for command, byUser := range reads {
				for _, u := range users {
					compareReads(c, a, u, command, byUser[u.name])
				}
			}
		}
	})
}

func compareReads(c *tally, a *answers, u user, command string, reads []string) {
	for _, stream := range []string{"ORDERS", "MIRROR", unnamed} {
		_, direct := a.lists("read", stream, u)
		// Both commands say "any stream" and list the denies beside it, so a deny may take out the stream that it names.
		excepted := !direct && len(matching(u.pub.Deny, stream)) > 0
		says := slices.Contains(reads, stream) || slices.Contains(reads, "*") && !excepted
		c.check(fmt.Sprint(command, ": direct ", direct), says == direct, "of %s in who-can, but %v reads %v", stream, u.pub, reads)
	}
}

var requestedStream = regexp.MustCompile(`\.(?:CREATE|GET|SNAPSHOT|NEXT)\.([^.]+)`)

// nameOf returns the user that a finding is about.
func nameOf(f audit.Finding) string { return strings.TrimSuffix(f.Subject, " (account APP)") }

func TestAuditedReadersAreListed(t *testing.T) {
	codes := []string{"A014", "A015", "A017", "A019"}
	inEachDomain(t, func(t *testing.T, domain string) {
		c := newTally(t, codes...)
		users := newGenerator(t, domain).publishers()
		path := writeConfig(t, domain, users)
		a := open(t, path)
		findings := slice.Group(must.Get(audit.Paths(audit.Config{NoDeputies: true}, []string{path})).Findings, nameOf)
		for _, u := range users {
			for _, f := range findings[u.name] {
				if !slices.Contains(codes, f.Code) {
					continue
				}
				// The witness of A019 is an acknowledgement, and its message has the request.
				stream := requestedStream.FindStringSubmatch(f.Witness + ". " + f.Message)[1]
				listed, _ := a.lists("read", strings.Replace(stream, "*", unnamed, 1), u)
				c.check(f.Code, listed, "who-can read %s omits %v", stream, u.pub)
			}
		}
	})
}
