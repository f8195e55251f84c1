//go:build integration

package root_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"html"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const images = "../../../../docs/images/"

var drawPictures = flag.Bool("pictures", false, "write the pictures of docs/images; needs dot and chromium")

func runProgram(t *testing.T, name string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	home := t.TempDir()
	cmd.Env = append(os.Environ(), "HOME="+home, "XDG_CONFIG_HOME="+home)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
}

// TestPictureDiagrams checks that each diagram has the texts of its source.
func TestPictureDiagrams(t *testing.T) {
	t.Parallel()
	texts := func(pattern, text string) (out []string) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			out = append(out, strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^<>]*>`).ReplaceAllString(strings.Join(m[1:], " "), " ")))...)
		}
		return slices.Sorted(slices.Values(out))
	}
	for _, name := range []string{"overview", "space"} {
		if *drawPictures {
			runProgram(t, "dot", "-Tsvg", "-o", images+name+".svg", images+name+".dot")
		}
		want := texts(`label=(?:"([^"]*)"|<(.*)>\])`, rig.ReadText(t, images+name+".dot"))
		got := texts(`<text [^>]*>(.*?)</text>`, rig.ReadText(t, images+name+".svg"))
		if diff := cmp.Diff(want, got); diff != "" || len(got) == 0 {
			t.Errorf("%s.svg is stale, run make pictures (-source +picture):\n%s", name, diff)
		}
	}
}

// TestPictureOfSpace checks that the diagram of a space shows each account with the streams and buckets that provision creates in it.
func TestPictureOfSpace(t *testing.T) {
	t.Parallel()
	stdout, _ := rig.Command(t, 0, "provision", "space", "main", "--plan", "-o", "json", "--dir", filepath.Join(t.TempDir(), "D"))
	var plan struct {
		Actions []struct{ Kind, Name, Account string }
	}
	natstest.OK(t, json.Unmarshal([]byte(stdout), &plan))
	want, got := map[string][]string{}, map[string][]string{}
	for _, a := range plan.Actions {
		if a.Kind == "stream" || a.Kind == "kv" {
			want[a.Account] = append(want[a.Account], strings.TrimPrefix(strings.TrimSuffix(a.Name, "_main"), "KV_cotal_"))
		}
	}
	for _, m := range regexp.MustCompile(`<b>(\w+)</b>.*streams: ([\w ]+)<br/>buckets: ([\w ]+)`).FindAllStringSubmatch(rig.ReadText(t, images+"space.dot"), -1) {
		got[m[1]] = strings.Fields(m[2] + " " + m[3])
	}
	if diff := cmp.Diff(want, got); diff != "" || len(got) == 0 {
		t.Errorf("space.dot (-contract +picture):\n%s", diff)
	}
}

// TestPictureOfDoctor checks that the picture shows what doctor prints for a cluster in which two servers have a limit that is too low.
func TestPictureOfDoctor(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "main")
	servers, urls := rig.Cluster(t, d)
	reach := []string{"--dir", dir, "--server", urls, "--servers", "3", "--timeout", "30s"}
	rig.Command(t, 0, append([]string{"provision", "space", "main", "--replicas", "3"}, reach...)...)
	// settled runs the doctor until its verdict is the given one: after a provision or a reload, the servers need a moment.
	settled := func(verdict string) string {
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
			var stdout strings.Builder
			root.Run(append([]string{"doctor"}, reach...), strings.NewReader(""), &stdout, io.Discard)
			if strings.HasPrefix(stdout.String(), verdict) || time.Now().After(deadline) {
				return stdout.String()
			}
		}
	}
	ofVersion := regexp.MustCompile(`(?m)^note D003 .*\n +hint: .*\n`)
	if healthy := settled("FIT: "); strings.Count(ofVersion.ReplaceAllString(healthy, ""), "\n") != 3 {
		t.Errorf("a healthy cluster should get only the verdict, its basis, a note on its version and its servers:\n%s", healthy)
	}
	opts := rig.NodeReload(t, servers[1])
	opts.MaxControlLine = 4096
	natstest.OK(t, servers[1].ReloadOptions(opts))
	opts = rig.NodeReload(t, servers[2])
	opts.MaxPayload = 65536
	natstest.OK(t, servers[2].ReloadOptions(opts))
	stdout := regexp.MustCompile(`as of \S+`).ReplaceAllString(settled("NOT FIT: 2 checks failed on n2, n3, "), "as of 2026-12-01T09:30:00Z")
	got := terminalPicture("$ cotalctl doctor --server $URLS --servers 3\n" + stdout)
	if *drawPictures {
		natstest.OK(t, os.WriteFile(images+"doctor.svg", []byte(got), 0o644))
	}
	if diff := cmp.Diff(rig.ReadText(t, images+"doctor.svg"), got); diff != "" {
		t.Errorf("doctor.svg is stale, run make pictures (-picture +doctor):\n%s", diff)
	}
}

// terminalPicture draws text as a terminal of 110 columns shows it, with the doctor's colours.
func terminalPicture(text string) string {
	const columns, width, height, margin = 110, 8, 20, 16
	colours := strings.NewReplacer("NOT FIT:", `<tspan fill="#ff7b72" font-weight="bold">NOT FIT</tspan>:`,
		"FAIL ", `<tspan fill="#ff7b72" font-weight="bold">FAIL</tspan> `, "note ", `<tspan fill="#56d4dd" font-weight="bold">note</tspan> `)
	var body strings.Builder
	y := margin
	for whole := range strings.Lines(text) {
		words := strings.TrimSpace(whole)
		indent := whole[:strings.Index(whole, words)]
		for line := range strings.Lines(indent + textfmt.Hang(words, len(indent), columns, "     ")) {
			y += height
			fmt.Fprintf(&body, "<text x=\"%d\" y=\"%d\" xml:space=\"preserve\">%s</text>\n", margin, y-5, colours.Replace(html.EscapeString(strings.TrimRight(line, "\n"))))
		}
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="monospace" font-size="13" fill="#e6edf3">`+"\n"+
		`<rect width="100%%" height="100%%" rx="8" fill="#161b22"/>`+"\n%s</svg>\n", columns*width+2*margin, y+margin, body.String())
}

// TestPictureOfReport takes a screenshot of the report of the example shop. Without -pictures it checks the texts that the picture shows.
func TestPictureOfReport(t *testing.T) {
	t.Parallel()
	page := filepath.Join(t.TempDir(), "report.html")
	rig.Command(t, 0, "report", "../../../../examples/shop.yaml", "--now", "2026-12-01T09:30:00Z", "-o", page)
	for _, shown := range []string{"No user has unrestricted access.", "Nothing to decide", "When credentials expire", "who can write it, who can read it",
		"what it can read, what it can write", "3 profiles, 2 streams, 1 bucket, 1 subject"} {
		if !strings.Contains(rig.ReadText(t, page), shown) {
			t.Errorf("the report does not say %q, run make pictures", shown)
		}
	}
	if !*drawPictures {
		return
	}
	args := []string{"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
		"--disable-sync", "--hide-scrollbars", "--user-data-dir=" + t.TempDir(), "--window-size=1100,820",
		"--screenshot=" + must.Get(filepath.Abs(images+"report.png")), "file://" + page}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // Chromium does not start as root without it
	}
	runProgram(t, "chromium", args...)
}
