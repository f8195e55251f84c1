package doctor_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/nats/serverfacts"
)

var update = flag.Bool("update", false, "rewrite the recorded reports")

// recorded loads the snapshot of a healthy three-node cluster. Its servers get the hardened version, so that D003 has no advice.
// go test -tags integration ./doctor -run TestRecord -record records it again.
func recorded(t *testing.T) *doctor.Snapshot {
	t.Helper()
	return recordedWith(t, `"version": "`+serverfacts.Hardened()+`"`)
}

// recordedWith replaces each match of recordedVersion.
func recordedWith(t *testing.T, replacement string) *doctor.Snapshot {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "healthy.json"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := doctor.ReadSnapshot(bytes.NewReader(recordedVersion.ReplaceAll(text, []byte(replacement))))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

var recordedVersion = regexp.MustCompile(`"version": ?"2\.[\d.]+"`)

func TestRecordedSnapshots(t *testing.T) {
	for _, tt := range []struct {
		name string
		code int
		edit func(s *doctor.Snapshot)
	}{
		{"healthy", 0, func(*doctor.Snapshot) {}},
		{"old-version", 3, func(s *doctor.Snapshot) { onEach(s, "n2", func(s *doctor.Server) { s.Version = "2.11.9" }) }},
		{"conflict", 3, func(s *doctor.Snapshot) {
			twin := s.Varz.Answers[1]
			data := *twin.Data
			data.MaxControlLine++
			twin.Data = &data
			s.Varz.Answers = append(s.Varz.Answers, twin)
		}},
		{"malformed", 3, func(s *doctor.Snapshot) {
			s.Varz.Answers = append(s.Varz.Answers, doctor.Answer[doctor.Varz]{Malformed: &doctor.Malformed{Reason: "not a JSON answer", Bytes: 5, Text: "hello"}})
		}},
	} {
		s := recorded(t)
		tt.edit(s)
		r := doctor.Judge(s, floors, doctor.Expect{Servers: 3})
		if r.ExitCode() != tt.code {
			t.Errorf("%s: exit %d, want %d", tt.name, r.ExitCode(), tt.code)
		}
		var js, text bytes.Buffer
		for _, err := range []error{r.JSON(&js), r.Text(&text)} {
			if err != nil {
				t.Fatal(err)
			}
		}
		golden(t, tt.name+".report.json", js.Bytes())
		golden(t, tt.name+".report.txt", text.Bytes())
	}
	// The same snapshot gives the same bytes.
	var again bytes.Buffer
	if err := recordedWith(t, "$0").Write(&again); err != nil {
		t.Fatal(err)
	}
	golden(t, "healthy.json", again.Bytes())
}

func golden(t *testing.T, name string, got []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (go test ./doctor -update rewrites it): %s", name, diff)
	}
}

// fault is one edit of the healthy snapshot, with the failures and skips that it must cause.
type fault struct {
	name   string
	edit   func(s *doctor.Snapshot)
	expect doctor.Expect
	want   []string
	got    string // part of D001's got, or ""
}

// elsewhere lists the checks that have their own tests, because the recorded cluster lacks their input.
var elsewhere = []string{"D028", "D041", "D042", "D043", "D044", "D045", "D048", "D050", "D051"}

// foreign is a server of another cluster that takes no routes.
func foreign(name, cluster string) doctor.Answer[doctor.Varz] {
	return doctor.Answer[doctor.Varz]{
		Server: doctor.Server{ID: "N" + strings.ToUpper(name), Name: name, Version: serverfacts.Hardened(), Cluster: cluster},
		Data:   &doctor.Varz{MaxControlLine: 65536, MaxPayload: 1 << 20, JetStream: &doctor.JetStream{APILevel: 5}},
	}
}

// alike gives a server the settings that should be the same everywhere.
func alike(s *doctor.Snapshot, v *doctor.Varz) {
	n1 := s.Varz.Answers[0].Data
	v.SystemAccount, v.Operators, v.AuthTimeout, v.FeatureFlags, v.Now = n1.SystemAccount, n1.Operators, n1.AuthTimeout, n1.FeatureFlags, s.Taken
	if js := v.JetStream; js != nil {
		limits := *n1.JetStream
		limits.Meta = js.Meta
		v.JetStream = &limits
	}
}

// join adds a server of another cluster, to which a gateway connection of n1 leads.
func join(s *doctor.Snapshot, a doctor.Answer[doctor.Varz]) {
	alike(s, a.Data)
	s.Varz.Answers = append(s.Varz.Answers, a)
	s.Identities = append(s.Identities, doctor.Identity{Of: a.Server.ID, Address: "127.0.0.1:4222", Found: a.Server})
	z := s.Gatewayz.Answers[0].Data
	z.Clusters = append(z.Clusters, doctor.RemotePeers{Cluster: a.Server.Cluster, Peers: []doctor.Peer{{ID: a.Server.ID}}})
}

// onEach edits a server's identity in every round.
func onEach(s *doctor.Snapshot, name string, edit func(*doctor.Server)) {
	servers(s.Varz.Answers, name, edit)
	servers(s.Routez.Answers, name, edit)
	servers(s.Gatewayz.Answers, name, edit)
	servers(s.Leafz.Answers, name, edit)
}

func servers[T any](answers []doctor.Answer[T], name string, edit func(*doctor.Server)) {
	for i := range answers {
		if answers[i].Server.Name == name {
			edit(&answers[i].Server)
		}
	}
}

func without[T any](in []doctor.Answer[T], name string) []doctor.Answer[T] {
	return slices.DeleteFunc(in, func(a doctor.Answer[T]) bool { return a.Server.Name == name })
}

func lose(s *doctor.Snapshot, name string) {
	s.Varz.Answers = without(s.Varz.Answers, name)
	s.Routez.Answers = without(s.Routez.Answers, name)
	s.Gatewayz.Answers = without(s.Gatewayz.Answers, name)
	s.Leafz.Answers = without(s.Leafz.Answers, name)
}

// forget removes a server from the routes that others report.
func forget(s *doctor.Snapshot, name string) {
	for _, a := range s.Routez.Answers {
		a.Data.Routes = slices.DeleteFunc(a.Data.Routes, func(r doctor.Peer) bool { return r.Name == name })
	}
}

func faults(healthy *doctor.Snapshot) []fault {
	return slices.Concat(setFaults(), serverFaults(), settingsFaults(), accountFaults(healthy))
}

// perServer are the checks that have a row for every server of the recorded cluster.
var perServer = []string{"D002", "D003", "D004", "D005", "D006", "D007", "D008", "D009", "D010", "D012", "D013", "D014", "D015", "D018", "D020", "D029"}

// unread returns the skipped rows of a server with an unusable answer, except for the checks in but.
func unread(name string, but ...string) []string {
	out := []string{}
	for _, id := range perServer {
		if !slices.Contains(but, id) {
			out = append(out, "skip "+id+" "+name)
		}
	}
	return out
}

// strangers are the rows of servers to which no connection leads.
func strangers(names ...string) []string {
	var out []string
	for _, c := range perServer {
		for _, name := range names {
			out = append(out, "skip "+c+" "+name)
		}
	}
	return out
}

func setFaults() []fault {
	three := doctor.Expect{Servers: 3}
	west := doctor.Expect{Servers: 3, Clusters: map[string]int{"west": 2}}
	const d1 = "fail D001 -"
	return []fault{
		{"one down, by its route", func(s *doctor.Snapshot) { lose(s, "n3") }, three, []string{d1}, "missing: n3 (by a route)"},
		{"one down, by the peers", func(s *doctor.Snapshot) { lose(s, "n3"); forget(s, "n3") }, three, []string{d1}, "missing: n3 (by JetStream's peers)"},
		{"one down, by nobody's word", func(s *doctor.Snapshot) {}, doctor.Expect{Servers: 4}, []string{d1}, "missing: 1 of unknown name"},
		{"one too many", func(s *doctor.Snapshot) {}, doctor.Expect{Servers: 2}, []string{d1}, "3 servers"},
		{"the number made right by another cluster", func(s *doctor.Snapshot) {
			lose(s, "n3")
			join(s, foreign("w1", "west"))
		}, doctor.Expect{Servers: 3, Clusters: map[string]int{"west": 1}}, []string{d1}, "2 servers (n1, n2); missing: n3"},
		{"two that name each other and whom nobody else does", func(s *doctor.Snapshot) {
			for _, name := range []string{"w1", "w2"} {
				a := foreign(name, "west")
				s.Varz.Answers = append(s.Varz.Answers, a)
				s.Routez.Answers = append(s.Routez.Answers, doctor.Answer[doctor.Routez]{Server: a.Server,
					Data: &doctor.Routez{Routes: []doctor.Peer{{ID: "NW1", Name: "w1"}, {ID: "NW2", Name: "w2"}}}})
			}
		}, doctor.Expect{Servers: 3, Clusters: map[string]int{"west": 2}}, append([]string{d1}, strangers("w1", "w2")...), ""},
		{"another cluster incomplete", func(s *doctor.Snapshot) { join(s, foreign("w1", "west")) },
			west, []string{d1}, ""},
		{"another cluster silent", func(s *doctor.Snapshot) {}, west, []string{d1}, ""},
		{"unprovable", func(s *doctor.Snapshot) {
			s.Routez = doctor.Round[doctor.Routez]{Subject: s.Routez.Subject, Refused: "no grant"}
			for _, a := range s.Varz.Answers {
				a.Data.RouteURLs = nil
			}
		}, doctor.Expect{}, []string{d1}, "the list may be incomplete: only JetStream peers agree"},
		{"peers that the meta group does not name", func(s *doctor.Snapshot) {
			for _, a := range s.Varz.Answers {
				a.Data.JetStream.Meta.Size, a.Data.RouteURLs = 4, nil
			}
		}, doctor.Expect{}, []string{d1}, "the list may be incomplete: only routes agree"},
		{"no route to a server", func(s *doctor.Snapshot) { forget(s, "n2") }, three,
			append([]string{d1}, strangers("n2")...), "n2 answered, but no route, gateway or leaf node connection leads to it"},
		{"one name, two ids", func(s *doctor.Snapshot) {
			twin := s.Varz.Answers[2]
			twin.Server.ID = "NTWIN"
			s.Gatewayz.Answers[0].Data.Clusters = []doctor.RemotePeers{{Cluster: "test", Peers: []doctor.Peer{{ID: "NTWIN"}}}}
			s.Varz.Answers = append(s.Varz.Answers, twin)
		}, doctor.Expect{Servers: 4}, []string{d1}, "n3 answered under two ids"},
		{"the connection's own server silent", func(s *doctor.Snapshot) { lose(s, "n1") }, three, []string{d1}, "own server n1"},
		{"INFO and VARZ disagree", func(s *doctor.Snapshot) { s.Connected.Version = "2.9.0" }, three, []string{d1}, "its INFO says"},
		{"interrupted", func(s *doctor.Snapshot) { s.Interrupted = "lost" }, three, []string{"skip D001 -"}, "lost"},
		{"endless", func(s *doctor.Snapshot) { s.Varz.Endless = "cut off" }, three, []string{"skip D001 -"}, "cut off"},
		{"nobody answers", func(s *doctor.Snapshot) { s.Varz.Answers, s.Routez.Answers = nil, nil }, three,
			append([]string{"skip D001 -"}, unread("-", "D020")...), "no server answered"},
		{"unknown schema", func(s *doctor.Snapshot) { s.Schema, s.Varz.Answers = "v9", nil }, three,
			append([]string{"skip D001 -"}, unread("-", "D020")...), `schema "v9"`},
	}
}

func identity(s *doctor.Snapshot, name string) *doctor.Identity {
	return &s.Identities[slices.IndexFunc(s.Identities, func(id doctor.Identity) bool { return id.Found.Name == name })]
}

func serverFaults() []fault {
	three := doctor.Expect{Servers: 3}
	set := func(f func(a *doctor.Answer[doctor.Varz])) func(*doctor.Snapshot) {
		return func(s *doctor.Snapshot) { f(&s.Varz.Answers[1]) }
	}
	return []fault{
		{"version below the floor", func(s *doctor.Snapshot) { onEach(s, "n2", func(s *doctor.Server) { s.Version = "2.11.9" }) }, three, []string{"fail D002 n2"}, ""},
		{"no version", func(s *doctor.Snapshot) { onEach(s, "n2", func(s *doctor.Server) { s.Version = "dev" }) }, three, []string{"fail D002 n2"}, ""},
		{"CONNECT line", set(func(a *doctor.Answer[doctor.Varz]) { a.Data.MaxConnectLine = 4096 }), three, []string{"fail D004 n2"}, ""},
		{"CONNECT line apart from the others", set(func(a *doctor.Answer[doctor.Varz]) { a.Data.MaxControlLine, a.Data.MaxConnectLine = 4096, 65536 }),
			three, []string{}, ""},
		{"control line", set(func(a *doctor.Answer[doctor.Varz]) { a.Data.MaxControlLine = 4096 }), three, []string{"fail D004 n2"}, ""},
		{"control line one byte short", set(func(a *doctor.Answer[doctor.Varz]) { a.Data.MaxControlLine = 65535 }), three, []string{"fail D004 n2"}, ""},
		{"payload", set(func(a *doctor.Answer[doctor.Varz]) { a.Data.MaxPayload = 4096 }), three, []string{"fail D005 n2"}, ""},
		{"a policy that is not enforced", func(*doctor.Snapshot) {}, doctor.Expect{Servers: 3, Enforcement: &doctor.Enforcement{Hint: "apply it",
			Differences: []doctor.Difference{{Object: "stream ORDERS", Text: "is missing"}}}}, []string{"fail D046 -"}, ""},
		{"a policy without a plan", func(*doctor.Snapshot) {}, doctor.Expect{Servers: 3, Enforcement: &doctor.Enforcement{Unknown: "no record"}},
			[]string{"skip D046 -"}, ""},
		{"a credential with a removed row", func(*doctor.Snapshot) {}, doctor.Expect{Servers: 3, RevokeOutdated: "revoke",
			Outdated: []doctor.Difference{{Object: "builder", Text: "keeps row RELEASE"}}}, []string{"fail D047 -"}, ""},
		{"JetStream off", set(func(a *doctor.Answer[doctor.Varz]) { a.Data.JetStream = nil }), three, []string{"fail D006 n2"}, ""},
		{"another server at its address", func(s *doctor.Snapshot) { identity(s, "n2").Found = s.Connected }, three, []string{"fail D007 n2"}, ""},
		{"nobody at its address", func(s *doctor.Snapshot) {
			id := identity(s, "n2")
			id.Found, id.Error = doctor.Server{}, "connection refused"
		}, three, []string{}, ""},
		{"nobody at its stated address", func(s *doctor.Snapshot) {
			id := identity(s, "n2")
			id.Found, id.Error, id.Stated = doctor.Server{}, "connection refused", true
		}, doctor.Expect{Servers: 3, Named: []string{"n2"}}, []string{"skip D007 n2"}, ""},
		{"an untrusted certificate at its stated address", func(s *doctor.Snapshot) { identity(s, "n2").Error = "not trusted" }, doctor.Expect{Servers: 3, Named: []string{"n2"}},
			[]string{"skip D007 n2"}, ""},
		{"error answer", set(func(a *doctor.Answer[doctor.Varz]) {
			a.Data, a.Error = nil, &doctor.APIError{Code: 500, Description: "boom"}
		}), three,
			unread("n2"), ""},
	}
}

func TestEveryFaultAloneIsReported(t *testing.T) {
	failed := map[string]int{}
	ran := 0
	for _, f := range faults(recorded(t)) {
		ran++
		s := recorded(t)
		f.edit(s)
		r := doctor.Judge(s, floors, f.expect)
		if diff := cmp.Diff(f.want, brief(r)); diff != "" {
			t.Errorf("%s: %s\n%+v", f.name, diff, r.Checks[0])
		}
		if got := find(t, r, "D001").Got; !strings.Contains(got, f.got) {
			t.Errorf("%s: got %q, want it to say %q", f.name, got, f.got)
		}
		want := min(1, len(f.want))
		for _, line := range f.want {
			if strings.HasPrefix(line, "fail") {
				want = 3
			}
		}
		if r.ExitCode() != want || r.Complete != !strings.Contains(strings.Join(f.want, " "), "D001") {
			t.Errorf("%s: exit %d, complete %v, want exit %d", f.name, r.ExitCode(), r.Complete, want)
		}
		for _, c := range r.Checks {
			if c.Status == doctor.Fail {
				failed[c.ID]++
				if c.Hint == "" {
					t.Errorf("%s: %s has no hint", f.name, c.ID)
				}
			}
		}
	}
	if ran < 20 {
		t.Errorf("ran %d faults, want at least 20", ran)
	}
	for _, c := range doctor.Checks() {
		if c.ID == "D003" || c.ID >= "D060" || slices.Contains(elsewhere, c.ID) || spaceChecks[c.ID] { // D003 never fails, see TestHardenedVersionIsAdvice; for health, see TestHealthFaults
			continue
		}
		if failed[c.ID] == 0 {
			t.Errorf("%s: no fault makes it fire", c.ID)
		}
	}
}

func TestHardenedVersionIsAdvice(t *testing.T) {
	const (
		upgrade = "upgrade this server to 2.15.4 or newer, which closes known holes: "
		star    = "a subscribe grant that ends in * admits a subscription that ends in >; "
		others  = "an older account JWT replaces a newer one, which can undo a revocation; the signer of an encrypted callout response is not checked"
	)
	for _, tt := range []struct{ version, floor, hint string }{
		{"2.15.4", "2.15.3", ""},
		{"2.16.0", "2.15.3", ""},
		{"2.15.3", "2.15.3", upgrade + star + others},
		{"2.15.4-RC.2", "2.15.3", upgrade + star + others},
		{"2.14.11", "2.12", upgrade + others},
		{"2.15.4", "2.16.1", "upgrade this server to 2.16.1 or newer, which closes known holes"},
	} {
		s := recorded(t)
		onEach(s, "n3", func(s *doctor.Server) { s.Version = tt.version })
		stated := floors
		stated.Hardened = tt.floor
		r := doctor.Judge(s, stated, doctor.Expect{Servers: 3})
		got := r.Checks[slices.IndexFunc(r.Checks, func(c doctor.Result) bool { return c.ID == "D003" && *c.Server == "n3" })]
		if diff := cmp.Diff(tt.hint, got.Hint); diff != "" || r.ExitCode() != 0 {
			t.Errorf("%s with the floor %s: exit %d: %s", tt.version, tt.floor, r.ExitCode(), diff)
		}
	}
}

func TestChecksNotAskedForAreNotListed(t *testing.T) {
	r := doctor.Judge(recorded(t), doctor.Floors{}, doctor.Expect{Servers: 3})
	got := map[string]int{}
	for _, c := range r.Checks {
		got[c.ID]++
	}
	if diff := cmp.Diff(map[string]int{"D001": 1, "D006": 3, "D007": 3, "D008": 3, "D009": 3, "D010": 3, "D012": 3, "D013": 3, "D014": 3, "D015": 3,
		"D018": 3, "D020": 1, "D029": 3, "D069": 3, "D076": 1}, got); diff != "" {
		t.Error(diff)
	}
	if code := new(doctor.Report).ExitCode(); code != 1 {
		t.Errorf("a report without checks: exit %d, want 1", code)
	}
}

// A supercluster whose clusters are both stated, and a standalone leaf that proves itself, pass.
func TestOtherClustersComplete(t *testing.T) {
	s := recorded(t)
	join(s, foreign("w1", "west"))
	join(s, foreign("w2", "west"))
	joinLeaf(s)
	r := doctor.Judge(s, floors, doctor.Expect{Servers: 3, Clusters: map[string]int{"west": 2}})
	if r.ExitCode() != 0 || !r.Complete || r.ExpectedServers != 3 || len(r.Servers) != 6 {
		t.Errorf("exit %d, complete %v, %d expected, %d servers: %v", r.ExitCode(), r.Complete, r.ExpectedServers, len(r.Servers), brief(r))
	}
}

func TestReadSnapshotRefuses(t *testing.T) {
	var healthy bytes.Buffer
	if err := recorded(t).Write(&healthy); err != nil {
		t.Fatal(err)
	}
	cases := map[string]string{
		"":                   "read snapshot: EOF",
		`{"schema":"other"}`: `the schema of a snapshot must be "cotalctl/snapshot/v1", not "other"`,
		`{"schema":"cotalctl/snapshot/v1","varz":{"answers":[{}]}}`:                               `has 0 kinds of content instead of one`,
		`{"schema":"cotalctl/snapshot/v1","routez":{"answers":[{"data":{},"error":{"code":1}}]}}`: `has 2 kinds of content instead of one`,
		strings.Replace(healthy.String(), `"leafs"`, `"leaves"`, 1):                               `unknown field "leaves"`,
	}
	var undated bytes.Buffer
	s := recorded(t)
	s.Taken = time.Time{}
	if err := s.Write(&undated); err != nil {
		t.Fatal(err)
	}
	cases[undated.String()] = "taken is missing"
	cases[strings.Replace(healthy.String(), `"accounts": []`, `"accounts": [{"connz":[null]}]`, 1)] = "a request is null"
	for in, want := range cases {
		if _, err := doctor.ReadSnapshot(strings.NewReader(in)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if _, err := doctor.ReadSnapshot(&healthy); err != nil {
		t.Errorf("control: %v", err)
	}
}

func TestTextIsSafeForATerminal(t *testing.T) {
	s := recorded(t)
	onEach(s, "n2", func(s *doctor.Server) { s.Name = "n2\x1b[2J\n" })
	s.Varz.Answers[1].Data.MaxPayload = 1
	var b bytes.Buffer
	if err := doctor.Judge(s, floors, doctor.Expect{Servers: 3}).Text(&b); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(b.String(), "\x1b") || !strings.Contains(b.String(), `n2\x1b[2J\n`) {
		t.Errorf("got %q", b.String())
	}
}

// docs/reference/doctor-checks.md must list every check.
func TestCheckTable(t *testing.T) {
	var b bytes.Buffer
	b.WriteString("# The doctor's checks\n\n<!-- Generated: go test ./doctor -run TestCheckTable -update -->\n\n" +
		"The [doctor](../doctor.md) runs these checks. `cotalctl explain CODE` prints the page of one.\n\n| Code | Check |\n|---|---|\n")
	for _, c := range doctor.Checks() {
		fmt.Fprintf(&b, "| [%s](../doctor/%s.md) | %s |\n", c.ID, c.ID, c.Title)
	}
	golden(t, filepath.Join("..", "..", "docs", "reference", "doctor-checks.md"), b.Bytes())
}

func TestEveryCheckHasAPage(t *testing.T) {
	docs := filepath.Join("..", "docs")
	for _, c := range doctor.Checks() {
		page, err := os.ReadFile(filepath.Join(docs, "doctor", c.ID+".md"))
		if err != nil || !strings.HasPrefix(string(page), "# "+c.ID+" "+c.Title+"\n") {
			t.Errorf("docs/doctor/%s.md: got %v, want it to begin with %q", c.ID, err, "# "+c.ID+" "+c.Title)
		}
	}
	pages, err := filepath.Glob(filepath.Join(docs, "doctor", "D*.md"))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := len(pages), len(doctor.Checks()); got != want {
		t.Errorf("docs/doctor: got %d pages, want %d", got, want)
	}
}
