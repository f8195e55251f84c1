package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fenced   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan = regexp.MustCompile("`[^`\n]*`")
	link     = regexp.MustCompile(`\]\(([^):\s]+)\)`)
	heading  = regexp.MustCompile(`(?m)^#+ (.*)|<a (?:id|name)="(.*?)"`)
	notInID  = regexp.MustCompile(`[^\pL\pN _-]`)
)

// TestLinks checks that every relative link leads to a file, and to a heading if it names one.
func TestLinks(t *testing.T) {
	repo := os.DirFS("..")
	pages, anchors := map[string]string{}, map[string][]string{}
	for _, pattern := range []string{"*.md", "examples/*.md", "conformance/*.md", "docs/*.md", "docs/*/*.md", "testdata/released/*.md"} {
		names, _ := fs.Glob(repo, pattern)
		for _, name := range names {
			data, err := fs.ReadFile(repo, name)
			if err != nil {
				t.Fatal(err)
			}
			pages[name] = fenced.ReplaceAllString(string(data), "")
			for _, m := range heading.FindAllStringSubmatch(pages[name], -1) {
				anchors[name] = append(anchors[name], strings.ReplaceAll(notInID.ReplaceAllString(strings.ToLower(m[1]+m[2]), ""), " ", "-"))
			}
		}
	}
	if len(pages) < 100 {
		t.Fatalf("got %d pages, want more", len(pages))
	}
	for name, text := range pages {
		for _, m := range link.FindAllStringSubmatch(codeSpan.ReplaceAllString(text, ""), -1) {
			file, anchor, _ := strings.Cut(m[1], "#")
			target := name
			if file != "" {
				target = path.Join(path.Dir(name), file)
			}
			if _, err := fs.Stat(repo, target); err != nil {
				t.Errorf("%s: %s: no such file", name, m[1])
			} else if anchor != "" && !slices.Contains(anchors[target], anchor) {
				t.Errorf("%s: %s: no such heading", name, m[1])
			}
		}
	}
}
