//go:build integration && long && linux

package life_test

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// programs are the paths of the binaries that read the clock file.
type programs struct{ cotalctl, server string }

// build compiles both programs from a source tree of this project.
func build(t *testing.T, source string) programs {
	dir := t.TempDir()
	overlay := writeOverlay(t, dir, strings.TrimSpace(goCommand(t, source, "env", "GOROOT")))
	bin := must.Get(filepath.Abs(cmp.Or(os.Getenv("LIFE_BIN"), dir)))
	p := programs{filepath.Join(bin, "cotalctl"), filepath.Join(bin, "nats-server")}
	for out, pkg := range map[string]string{p.cotalctl: "./cmd/cotalctl", p.server: "github.com/nats-io/nats-server/v2"} {
		goCommand(t, source, "build", "-trimpath", "-buildvcs=false", "-overlay", overlay, "-ldflags=-s -w", "-o", out, pkg)
	}
	return p
}

// writeOverlay writes a file for go build -overlay that makes the Go runtime add the offsets of the clock file.
func writeOverlay(t *testing.T, dir, goroot string) string {
	replace := map[string]string{}
	for _, pkg := range []string{"runtime", "time"} {
		replace[filepath.Join(goroot, "src", pkg, "life.go")] = must.Get(filepath.Abs(filepath.Join("testdata", pkg+".go.txt")))
	}
	for _, edit := range []struct{ file, old, new string }{
		{"time_nofake.go", "return nanotime1()", "return nanotime1() + lifeMonotonic()"},
		{"time.go", "return time_now()", "return lifeNow()"},
	} {
		path := filepath.Join(goroot, "src", "runtime", edit.file)
		text := string(must.Get(os.ReadFile(path)))
		if n := strings.Count(text, edit.old); n != 1 {
			t.Fatalf("%s has %q %d times, want once: adapt the overlay to this version of Go", path, edit.old, n)
		}
		replace[path] = filepath.Join(dir, edit.file)
		writeFile(replace[path], strings.Replace(text, edit.old, edit.new, 1))
	}
	overlay := filepath.Join(dir, "overlay.json")
	writeFile(overlay, string(must.Get(json.Marshal(map[string]any{"Replace": replace}))))
	return overlay
}

func goCommand(t *testing.T, dir string, args ...string) string {
	cmd := binaries.Go(args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(cmd.Env, "CGO_ENABLED=0"), t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return string(out)
}

func writeFile(path, text string) {
	must.OK(os.MkdirAll(filepath.Dir(path), 0o700))
	must.OK(os.WriteFile(path, []byte(text), 0o600))
}
