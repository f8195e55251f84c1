//go:build integration

package inbox_test

import (
	"bytes"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/wire/aep"
)

var (
	corpusSeed  = flag.Uint64("corpus-seed", 0, "choose the source files by this seed, instead of RAPID_SEED")
	corpusFiles = flag.Int("corpus-files", 0, "send this many source files, instead of 25, or 200 with the build tag long")
)

// TestSourceFilesCanBeApproved sends files of the Go distribution as writes and as edits. At most 2 % of the requests can only be denied.
func TestSourceFilesCanBeApproved(t *testing.T) {
	t.Parallel()
	seed, count := tier.Seed(), 25
	if tier.Long {
		count = 200
	}
	if *corpusSeed != 0 {
		seed = *corpusSeed
	}
	if *corpusFiles != 0 {
		count = *corpusFiles
	}
	space := aeptest.New(t, aeptest.Options{})
	r := rig{T: t, space: space, a: space.Serve()}
	coder, onCall := r.as("coder", r.a), r.as("on-call", r.a)
	random := rand.New(rand.NewPCG(seed, 0))
	root, paths := sourceFiles(t)
	denied, ticks := 0, 0
	for _, i := range random.Perm(len(paths))[:count] {
		text := string(natstest.Must(os.ReadFile(filepath.Join(root, paths[i])))(t))
		for _, call := range []object{write(text), edit(changedLines(random, text))} {
			request, decision := onCall.raise(coder, fmt.Sprint("file", i), call)
			answer := ticked
			switch {
			case !request.May.Allow:
				t.Logf("%s of %s (%d bytes) can only be denied: %s", request.Tool, paths[i], len(text), request.Limit)
				answer = deny
				denied++
			case request.Files == nil:
				t.Errorf("%s of %s is not shown as a file", request.Tool, paths[i])
			case request.Warning != nil:
				ticks++
			}
			if code := onCall.answer(request, answer); code != "" {
				t.Fatalf("%s of %s: the answer is refused: %s", request.Tool, paths[i], code)
			}
			aeptest.Equal(t, paths[i], answer.Option, <-decision)
		}
	}
	t.Logf("seed %d: of %d requests, %d can only be denied, and %d need a tick", seed, 2*count, denied, ticks)
	if most := 2 * count * 2 / 100; denied > most {
		t.Errorf("got %d requests that can only be denied, want at most %d", denied, most)
	}
}

// sourceFiles returns GOROOT/src and the Go files below it.
func sourceFiles(t *testing.T) (root string, paths []string) {
	goroot := natstest.Must(binaries.Go("env", "GOROOT").Output())(t)
	root = filepath.Join(strings.TrimSpace(string(goroot)), "src")
	natstest.OK(t, fs.WalkDir(os.DirFS(root), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.HasSuffix(path, ".go") {
			paths = append(paths, path)
		}
		return err
	}))
	return root, paths
}

// changedLines returns up to 60 lines of a text, and the same lines with one changed and one added.
func changedLines(random *rand.Rand, text string) (before, after string) {
	lines := strings.Split(text, "\n")
	lines = lines[random.IntN(len(lines)):]
	lines = lines[:min(len(lines), 1+random.IntN(60))]
	before = strings.Join(lines, "\n")
	lines[random.IntN(len(lines))] += " // changed"
	return before, strings.Join(slices.Insert(lines, random.IntN(len(lines)+1), "\tcount++"), "\n")
}

func TestNoSecretIsStored(t *testing.T) {
	t.Parallel()
	const listed, control = "plum-Zq81-listed", "an-ordinary-word"
	planted := map[string]string{ // the secret, and the text that has it
		"IOSFODNN7EXAMPLE":    "id AKIAIOSFODNN7EXAMPLE",
		"hunter2Zq81":         "password=hunter2Zq81",
		"horse Zq81 staple":   `password = "horse Zq81 staple"`,
		"mF9Zq81B5f4":         "Authorization: Bearer mF9Zq81B5f4",
		"eyJzdWIiOiJacTgxIn0": "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJacTgxIn0.c2lnbmF0dXJl",
		"MIIEvQIBADANBgZq81":  "-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBgZq81\nMIIEvQIBADANBgZq81\n-----END PRIVATE KEY-----",
		listed:                "see " + listed,
		control:               "see " + control,
	}
	space := aeptest.New(t, aeptest.Options{})
	r := rig{T: t, space: space, a: space.Serve(configure, func(c *aeptest.Config) { c.Hooks.Secrets = []string{listed} })}
	coder, onCall := r.as("coder", r.a), r.as("on-call", r.a)
	asked := 0
	for _, text := range planted {
		for _, call := range []object{
			write("a\n" + text + "\nb"), edit(text, "a"), edit("a", text),
			patch("*** Add File: a\n+" + strings.ReplaceAll(text, "\n", "\n+")),
			patch("*** Update File: a\n-" + strings.ReplaceAll(text, "\n", "\n-")),
			bash("echo '" + text + "'"), bash("git commit -m \"$(cat <<'EOF'\n" + text + "\nEOF\n)\""),
			bash("cat >a <<'EOF'\n" + text + "\nEOF"),
		} {
			call["tool_input"].(object)["description"] = text
			coder.hook(t.Context(), "planted", "PreToolUse", call)
			request, decision := onCall.raise(coder, "planted", call)
			onCall.answer(request, deny)
			<-decision
			asked++
		}
	}
	found := map[string]int{}
	for e, err := range r.a.Log.Scan(t.Context(), eventlog.Query{}) {
		natstest.OK(t, err)
		for secret := range planted {
			if bytes.Contains(e.Bytes(), []byte(secret)) {
				found[secret+" in "+e.Type]++
			}
		}
		if e.Type == "attention.requested" && e.Capture == aep.Redacted {
			asked--
		}
	}
	aeptest.Equal(t, "requests that are not stored", 0, asked)
	aeptest.Equal(t, "found", map[string]int{control + " in attention.requested": 8, control + " in tool.requested": 8}, found)
}
