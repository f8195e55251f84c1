package keydir

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

// writers simulates a directory and another program that take turns writing one account.
type writers struct {
	dir      *Dir
	operator nkeys.KeyPair
	account  *Account // the directory's version
	held     string   // the servers' JWT
	now      time.Time
	keys     []string // public keys to revoke, or to trust
}

func newWriters(t *testing.T) *writers {
	t.Helper()
	w := &writers{now: time.Unix(1e9, 0)}
	key := func(kind nkeys.PrefixByte) (nkeys.KeyPair, string) {
		pair, err := nkeys.CreatePair(kind)
		if err != nil {
			t.Fatal(err)
		}
		public, err := pair.PublicKey()
		if err != nil {
			t.Fatal(err)
		}
		return pair, public
	}
	var public string
	w.operator, public = key(nkeys.PrefixByteOperator)
	w.dir = &Dir{path: t.TempDir(), operator: jwt.NewOperatorClaims(public)}
	for range 6 {
		_, public := key(nkeys.PrefixByteAccount)
		w.keys = append(w.keys, public)
	}
	return w
}

// fresh returns a copy with a new account and the same keys.
func (w *writers) fresh(t *rapid.T) *writers {
	next := *w
	c, err := (AccountSpec{Space: "main"}).compose(nil, accountKeys{Identity: w.keys[0], Signing: w.keys[1]}, nil)
	if err != nil {
		t.Fatal(err)
	}
	next.held = next.sign(t, c)
	next.account = next.read(t, next.held)
	return &next
}

func (w *writers) sign(t *rapid.T, c *jwt.AccountClaims) string {
	w.now = w.now.Add(time.Second)
	token, err := encode(c, &c.ClaimsData, w.operator, w.now)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func (w *writers) read(t *rapid.T, token string) *Account {
	c, err := w.dir.decodeAccount(token)
	if err != nil {
		t.Fatal(err)
	}
	return &Account{Space: "main", Name: c.Name, Public: c.Subject, Signing: w.keys[1], JWT: token, Claims: c}
}

// The ways a command can end: it pushes, it is killed before the push, or it reaches no server.
const (
	pushes  = "pushes"
	killed  = "killed"
	offline = "offline"
)

// run simulates a command of the directory.
func (w *writers) run(t *rapid.T, claims func(*jwt.AccountClaims), end string) Change {
	w.now = w.now.Add(time.Second)
	s := AccountSpec{Space: "main", Now: w.now, Claims: claims}
	if end != offline {
		s.Held = []string{w.held}
	}
	next, err := w.dir.draft(s, w.account)
	if err != nil {
		t.Fatal(err)
	}
	if next.text == "" {
		if end == pushes {
			w.held = w.account.JWT
		}
		return next.Change
	}
	token := next.text
	if !next.Adopt {
		if token, err = seal(token, w.operator); err != nil {
			t.Fatal(err)
		}
	}
	w.account = w.read(t, token)
	w.account.state = next.state
	if end == pushes {
		w.held = token
	}
	return next.Change
}

// edit simulates the other program changing the servers' JWT.
func (w *writers) edit(t *rapid.T, change func(*jwt.AccountClaims)) {
	c := w.read(t, w.held).Claims
	change(c)
	w.held = w.sign(t, c)
}

// written is one writer's part of the account.
type written struct {
	exports  map[string]bool
	keys     map[string]bool
	revoked  jwt.RevocationList
	conn     int64
	mappings map[string]bool
}

func newWritten() *written {
	return &written{exports: map[string]bool{}, keys: map[string]bool{}, revoked: jwt.RevocationList{}, conn: jwt.NoLimit, mappings: map[string]bool{}}
}

// put adds the part to claims.
func (p *written) put(c *jwt.AccountClaims) {
	for _, subject := range slices.Sorted(maps.Keys(p.exports)) {
		c.Exports.Add(&jwt.Export{Name: subject, Subject: jwt.Subject(subject), Type: jwt.Service})
	}
	for key := range p.keys {
		scope := jwt.NewUserScope()
		scope.Key = key
		c.SigningKeys.AddScopedSigner(scope)
	}
	for user, at := range p.revoked {
		c.RevokeAt(user, time.Unix(at, 0))
	}
	for subject := range p.mappings {
		c.AddMapping(jwt.Subject(subject), jwt.WeightedMapping{Subject: "to"})
	}
	if p.conn != jwt.NoLimit {
		c.Limits.Conn = p.conn
	}
}

func toggle(set map[string]bool, name string) {
	if set[name] {
		delete(set, name)
	} else {
		set[name] = true
	}
}

// The account always has exactly the parts of both writers, even if commands run offline or are killed before they push. Repeating a
// command changes nothing.
func TestWritersDoNotMeet(t *testing.T) {
	all := newWriters(t)
	seeded.Check(t, func(t *rapid.T) {
		w := all.fresh(t)
		own, others := newWritten(), newWritten()
		declare := func(c *jwt.AccountClaims) {
			for _, key := range w.keys[2:4] { // like the removal of a scoped key
				c.SigningKeys.Remove(key)
			}
			own.put(c)
		}
		for range rapid.IntRange(1, 8).Draw(t, "steps") {
			n := rapid.IntRange(0, 1).Draw(t, "n")
			user := fmt.Sprint("U", rapid.IntRange(0, 2).Draw(t, "user"))
			what := rapid.SampledFrom([]string{"export", "key", "revoke", "limit", "nothing"}).Draw(t, "what")
			if rapid.Bool().Draw(t, "ours") {
				switch what {
				case "export":
					toggle(own.exports, fmt.Sprint("ours.", n))
				case "key":
					toggle(own.keys, w.keys[2+n])
				case "revoke":
					own.revoked.Revoke(user, w.now)
				case "limit":
					toggle(own.mappings, "ours")
				}
				w.run(t, declare, rapid.SampledFrom([]string{pushes, killed, offline}).Draw(t, "end"))
				continue
			}
			w.edit(t, func(c *jwt.AccountClaims) {
				switch what {
				case "export":
					subject := fmt.Sprint("theirs.", n)
					c.Exports = slices.DeleteFunc(c.Exports, func(e *jwt.Export) bool { return string(e.Subject) == subject })
					if toggle(others.exports, subject); others.exports[subject] {
						c.Exports.Add(&jwt.Export{Name: subject, Subject: jwt.Subject(subject), Type: jwt.Service})
					}
				case "key":
					c.SigningKeys.Remove(w.keys[4+n])
					if toggle(others.keys, w.keys[4+n]); others.keys[w.keys[4+n]] {
						scope := jwt.NewUserScope()
						scope.Key = w.keys[4+n]
						c.SigningKeys.AddScopedSigner(scope)
					}
				case "revoke":
					others.revoked.Revoke(user, w.now)
					c.RevokeAt(user, w.now)
				case "limit":
					others.conn = int64(n)
					c.Limits.Conn = others.conn
				}
			})
		}
		w.run(t, declare, pushes)
		want, err := (AccountSpec{Space: "main", Claims: func(c *jwt.AccountClaims) {
			own.put(c)
			others.put(c)
		}}).compose(nil, accountKeys{Identity: w.keys[0], Signing: w.keys[1]}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(flatClaims(t, want), flatClaims(t, w.read(t, w.held).Claims)); diff != "" {
			t.Fatalf("both parts (-want +got):\n%s", diff)
		}
		if held := w.held; w.run(t, declare, pushes) != None || w.held != held || w.account.JWT != held {
			t.Fatal("the same command again changed the account")
		}
		if change := w.run(t, nil, pushes); change == None && len(own.exports)+len(own.mappings) > 0 {
			t.Fatal("what the directory no longer states has stayed")
		}
		for subject := range others.exports {
			if !slices.ContainsFunc(w.account.Claims.Exports, func(e *jwt.Export) bool { return string(e.Subject) == subject }) {
				t.Fatalf("the other program's export %s went with the directory's", subject)
			}
		}
	})
}

// Without another writer, the next JWT is exactly the directory's claims, byte for byte.
func TestAloneNothingIsMerged(t *testing.T) {
	all := newWriters(t)
	seeded.Check(t, func(t *rapid.T) {
		w := all.fresh(t)
		for range rapid.IntRange(1, 3).Draw(t, "runs") {
			own := newWritten()
			for _, n := range rapid.SliceOfDistinct(rapid.IntRange(0, 3), rapid.ID).Draw(t, "entries") {
				own.exports[fmt.Sprint("ours.", n)] = true
				own.keys[w.keys[2+n]] = true
				own.revoked.Revoke(fmt.Sprint("U", n), w.now)
				own.mappings[fmt.Sprint("from.", n)] = true
				own.conn = int64(n)
			}
			s := AccountSpec{Space: "main", Now: w.now.Add(time.Second), Claims: own.put, Held: []string{w.held}}
			want, err := s.compose(w.account, accountKeys{Identity: w.keys[0], Signing: w.keys[1]}, nil)
			if err != nil {
				t.Fatal(err)
			}
			next, err := w.dir.draft(s, w.account)
			if err != nil {
				t.Fatal(err)
			}
			want.Tags.Add(revisionOf(next.text + "."))
			text, err := unsigned(want, &want.ClaimsData, w.dir.operator.Subject, Date{Time: s.Now})
			if err != nil {
				t.Fatal(err)
			}
			if next.Change == Update && next.text != text || len(next.Kept) > 0 {
				t.Fatalf("the JWT differs from what is stated; kept %v", next.Kept)
			}
			if next.Change == None && !cmp.Equal(flatClaims(t, want), flatClaims(t, w.account.Claims)) {
				t.Fatal("no change, want one")
			}
			w.run(t, own.put, pushes)
		}
	})
}

func flatClaims(t *rapid.T, c *jwt.AccountClaims) map[string]string {
	e, err := claimsEntries(c)
	if err != nil {
		t.Fatal(err)
	}
	maps.DeleteFunc(e, func(p position, _ any) bool { return p.claim == tags && strings.HasPrefix(p.name, revisionTag) })
	return e.flat()
}
