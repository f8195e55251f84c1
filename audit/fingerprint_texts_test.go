package audit_test

import (
	"bytes"
	"crypto/sha256"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/matrix"
)

var textsBinary = flag.String("texts-binary", "", "run TestFingerprintTexts against this cotalctl, to check its keys against a release")

// textCase is a small input, and the key that commit 0c1f5786 gives one of its findings. None of these findings has an entry, so a message
// identifies each.
type textCase struct {
	name string
	// The input is a server configuration, else a user JWT, else the contract itself.
	conf string
	user func(*jwt.UserClaims)
	// These are added to textContract. Without them there is no contract.
	params, row, invariant string

	code, subject, about string
}

func textCases() []textCase {
	return slices.Concat(ignoredEntryCases(), misfitCases(), exportCases(), invariantCases())
}

// ignoredEntryCases cover the errors of package subject that A012 quotes.
func ignoredEntryCases() []textCase {
	ignored := func(name string, user func(*jwt.UserClaims), list, about string) textCase {
		return textCase{name: name, user: user, code: "A012", subject: "u", about: list + ": the broker ignores this: " + about}
	}
	return []textCase{
		ignored("three words", SubDeny("a b c"), "sub.deny", `permission entry "a b c": got 3 words, want a pattern and an optional queue`),
		ignored("empty subject", PubAllow(""), "pub.allow", `empty subject, want at least one token`),
		ignored("empty token", PubAllow("a..b"), "pub.allow", `subject "a..b": token 2 is empty, want no leading, trailing or double dot`),
		ignored("inner >", PubAllow("a.>.b"), "pub.allow", `subject "a.>.b": got ">" in token 2, want it in the last place only`),
		ignored("white space", PubAllow("a b"), "pub.allow", `subject "a b": token 1 holds white space, want none`),
		ignored("queue", SubDeny("a q..r"), "sub.deny",
			`permission entry "a q..r": queue: subject "q..r": token 2 is empty, want no leading, trailing or double dot`),
	}
}

// misfitCases cover the errors of package compile that A013 quotes. The patterns for invalid UTF-8 and control characters have no case,
// because no grammar admits such a value and no contract with such a subject loads. TestReleasedTexts in package checks has them.
func misfitCases() []textCase {
	misfit := func(name, params, row, tags, about string) textCase {
		return textCase{name: name, params: params, row: row, user: textTags(tags), code: "A013", subject: "profile:p space:s " + tags,
			about: "the stated identity does not fit the profile: " + about}
	}
	const rare = `when: {v: rare}, ` // no sample has this value, so the contract loads
	return []textCase{
		misfit("enum", `v: [a, b]`, `publish: "x.{v}"`, "v:c", `parameter v: is not one of its values, got "c", want one of a, b`),
		misfit("long value", `v: [a, b]`, `publish: "x.{v}"`, "v:"+strings.Repeat("c", 81),
			`parameter v: is not one of its values, got "`+strings.Repeat("c", 80)+`"… (81 bytes), want one of a, b`),
		misfit("grammar of a token", `v: word`, `publish: "x.{v}"`, "v:1", `parameter v does not fit its grammar, want [a-z]{1,16}`),
		misfit("grammar", `v: word`, `publish: "x.{v}"`, "v:a.b", `parameter v: does not fit grammar word, got "a.b", want [a-z]{1,16}`),
		misfit("placeholder", `v: path`, `publish: "x.{v}"`, "v:a.{b}", `parameter v: looks like a placeholder, got "a.{b}", want no braces`),
		misfit("needs", `v: [a, b], w: {bool: false, needs: {v: a}}`, `publish: "x.{v}"`, "v:b",
			`parameter w: is true, but v is something else, got "b", want a`),
		misfit("wildcard in a token", `v: path`, `publish: "x.y{v}"`, "v:*.a", `ROW subject is not valid: subject "x.y*.a": got a wildcard inside `+
			`token "y*", want it to be the whole token (the broker reads it as a literal character), got "x.y*.a", want tokens, * and a final >`),
		misfit("too many grants", `v: word, l: {list: word}`, rare+`publish: x, each: [l as a, l as b, l as c, l as d, l as e, l as f, l as g, `+
			`l as h, l as i, l as j, l as k, l as m, l as n, l as o, l as q]`, "v:rare",
			`ROW the credential grew too large, got more than 20000 grants, want less`),
		// A013 quotes the first of the errors, which are sorted by their text.
		misfit("two parameters", `v: [a, b], v2: [a, b]`, `publish: "x.{v}.{v2}"`, "v2:c v:c",
			`parameter v2: is not one of its values, got "c", want one of a, b`),
	}
}

// exportCases cover the messages of A034 that A066 quotes. It never quotes those about raft groups and replies between servers, which
// apply only to the system account.
func exportCases() []textCase {
	export := func(kind, subject, about string) textCase {
		return textCase{name: kind + " " + subject, code: "A066", subject: "account A",
			about: "whoever imports the " + kind + " " + subject + " " + about,
			conf:  fmt.Sprintf("jetstream {}\naccounts {A {jetstream: on, exports: [{%s: %q, accounts: [B]}]}, B {}}\n", kind, subject)}
	}
	return []textCase{
		export("stream", "_R_.>", "hears the answers that services of this account give to other accounts"),
		export("stream", "$JSC.>", "hears the servers of a JetStream cluster, and what a lagging replica fetches"),
		export("stream", "$JS.FC.>", "hears the flow control of other consumers"),
	}
}

// invariantCases cover the invariants whose findings have no entry.
func invariantCases() []textCase {
	declared := func(name, invariant, subject, about string) textCase {
		return textCase{name: name, params: `v: word`, row: `publish: x`, invariant: invariant, code: "C001", subject: subject, about: about}
	}
	const lifetime, size = `kind: lifetime, class: standing, max: 1h`, `kind: size, bytes: 512, profiles: [p]`
	forever := declared("never expires", lifetime, "profile:p space:s v:a", "never expires, want at most 1h0m0s")
	forever.user = textTags("v:a")
	return []textCase{
		forever,
		declared("lifetime", lifetime, "p", "may live 24h0m0s, want at most 1h0m0s"),
		declared("trust", `kind: lifetime, class: standing, trust: system`, "p", "is of lifetime class standing and of trust untrusted, want system"),
		declared("size", size, "p", "the JWT is of 817 bytes, want at most 512"),
		declared("placement", `kind: placement, on: [LOG], account: back`, "LOG", "stands in account main, want back"),
		declared("setting", `kind: setting, on: [LOG], settings: {deny_delete: true}`, "LOG", "deny_delete is false, want true"),
		declared("protection", `kind: setting, on: [LOG], protect: [deny_delete]`, "LOG",
			"deny_delete is not protected: nothing refuses that it is weakened"),
	}
}

func textTags(tags string) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) { uc.Tags = strings.Fields("profile:p space:s " + tags) }
}

const textContract = `contract: app
document: {title: App, version: "1", date: "2026-01-31"}
subjects: {P: "app.{space}"}
broker: {floor: "2.12", hardened: "2.15.3", max_control_line: 65536}
topologies:
  two: {default: true, accounts: [main, back], place: {"*": main}}
grammars:
  space: {token: "[a-z]{1,16}"}
  word: {token: "[a-z]{1,16}"}
  path: {dotted: "[a-z{}]{1,16}", wildcards: {star: inner-only, tail: true}}
`

// files returns the case's files by name, and the name of the one to audit; "" stands for the contract.
func (c textCase) files(t *testing.T) (files map[string]string, input string) {
	files = map[string]string{}
	if c.row != "" {
		files["app/contract.yaml"] = textContract
		files["app/resources.yaml"] = `streams: {LOG: {name: "LOG_{space}", subjects: ["{P}.log.>"], cite: "§1"}}`
		files["app/profiles/p.yaml"] = `p: {account: main, trust: untrusted, lifetime: {class: standing, default: 24h}, params: {` + c.params + `}}`
		files["app/rows.yaml"] = `- {id: R, profile: p, class: direct, cite: "§1", ` + c.row + `}`
	}
	if c.invariant != "" {
		files["app/invariants.yaml"] = `- {code: C001, severity: error, cite: "§1", ` + c.invariant + `}`
	}
	if c.conf != "" {
		input = "server.conf"
		files[input] = c.conf
	} else if c.user != nil {
		uc := jwt.NewUserClaims(PublicKey(t, NewKey(t, nkeys.CreateUser)))
		uc.Name = "u"
		c.user(uc)
		input = "u.jwt"
		files[input] = string(Signed(t, uc))
	}
	return files, input
}

// sarif audits the input in dir.
func (c textCase) sarif(t *testing.T, dir, input string) []byte {
	if *textsBinary != "" {
		cmd := exec.CommandContext(t.Context(), *textsBinary, strings.Fields("audit -o sarif --notes --contract none "+input)...)
		if c.row != "" {
			cmd.Args[6] = "./app"
		}
		cmd.Dir, cmd.Stderr = dir, t.Output()
		out, _ := cmd.Output() // findings set the exit code
		return out
	}
	cfg := audit.Config{Now: Now()}
	var err error
	if c.row != "" {
		t.Chdir(dir) // A013 quotes the position of a row
		cfg.Contract, err = matrix.LoadDir("./app")
		Must(t, err)
	}
	var report *audit.Report
	if input == "" {
		report, err = audit.Contract(cfg)
	} else {
		report, err = audit.Paths(cfg, []string{filepath.Join(dir, input)})
	}
	Must(t, err)
	var log bytes.Buffer
	Must(t, report.Write(&log, audit.Render{Format: audit.FormatSARIF, Dir: dir, Notes: true}))
	return log.Bytes()
}

// TestFingerprintTexts checks that findings with reworded messages keep their keys. It compares SARIF fingerprints, which are digests of
// the baseline keys, because a baseline cannot contain A013.
func TestFingerprintTexts(t *testing.T) {
	for _, c := range textCases() {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			files, input := c.files(t)
			for name, text := range files {
				WriteFile(t, filepath.Join(dir, name), []byte(text))
			}
			key := []string{c.code, input, c.subject, "", "", strings.Replace(c.about, "ROW", "app/rows.yaml:1:3: row R:", 1)}
			want := fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(key, "\x00"))))
			found := releasedFromSARIF(t, c.sarif(t, dir, input))
			if !slices.ContainsFunc(found, func(f releasedFinding) bool { return f.fingerprint == want }) {
				t.Errorf("no finding has the key %q. Those of that code:\n%s", key,
					releasedLines(slices.DeleteFunc(found, func(f releasedFinding) bool { return f.code != c.code })))
			}
		})
	}
}
