//go:build integration && unix

package formats

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// sample is the files SITUATION/NAME/PATH of an archive in testdata.
//
// The command line names the first file, and each whose path is followed by " +". A path that ends in a slash is a folder, and the text
// "-> TARGET" makes a link. Texts are templates between <% and %>, in which the dot is narrow or wide.
type sample struct {
	situation, name string
	files           []txtar.File
}

func readSamples(archive string) (samples []sample) {
	for _, file := range must.Get(txtar.ParseFile("testdata/" + archive + ".txtar")).Files {
		parts := strings.SplitN(file.Name, "/", 3)
		i := slices.IndexFunc(samples, func(s sample) bool { return s.situation == parts[0] && s.name == parts[1] })
		if i < 0 {
			i = len(samples)
			samples = append(samples, sample{situation: parts[0], name: parts[1]})
		}
		samples[i].files = append(samples[i].files, txtar.File{Name: parts[2], Data: file.Data})
	}
	return samples
}

// samplesOf returns the samples of a situation. There must be one, so that no check passes without running.
func (h *harness) samplesOf(situation string) []sample {
	found := slices.DeleteFunc(slices.Clone(h.samples), func(s sample) bool { return s.situation != situation })
	if len(found) == 0 {
		h.t.Fatalf("%s.txtar needs a sample in %s/, or the check needs a reason why it does not apply", h.archive, situation)
	}
	return found
}

// write saves a sample in a folder, and returns the paths for the command line.
func (h *harness) write(dir string, s sample, width bool) (named []string) {
	functions := h.functions()
	functions["narrow"] = func() bool { return narrow }
	functions["plain"] = func(width bool) string { return render(h.samplesOf("plain")[0].files[0], functions, width) }
	for i, file := range s.files {
		name, marked := strings.CutSuffix(file.Name, " +")
		path := filepath.Join(dir, name)
		if marked || i == 0 {
			named = append(named, path)
		}
		text := render(file, functions, width)
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			link(target, path)
		} else if !strings.HasSuffix(name, "/") {
			save(path, text+"\n")
		}
	}
	return named
}

// plain saves the simplest file of the format in a folder, and returns its path.
func (h *harness) plain(dir string, width bool) string {
	return h.write(dir, h.samplesOf("plain")[0], width)[0]
}

// pair makes a folder with a narrow file and, after it, a wide one. Both have the same name, and so have their users.
func (h *harness) pair() (dir, good, bad string) {
	dir = h.t.TempDir()
	good = h.plain(filepath.Join(dir, "dev"), narrow)
	bad = h.plain(filepath.Join(dir, "prod"), wide)
	return dir, good, bad
}

func render(file txtar.File, functions template.FuncMap, width bool) string {
	parsed := must.Get(template.New(file.Name).Delims("<%", "%>").Funcs(functions).Parse(string(file.Data)))
	var text strings.Builder
	must.OK(parsed.Execute(&text, width))
	return strings.TrimSuffix(text.String(), "\n")
}

func save(path, text string) string {
	must.OK(os.MkdirAll(filepath.Dir(path), 0o700))
	must.OK(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func link(target, path string) string {
	must.OK(os.MkdirAll(filepath.Dir(path), 0o700))
	must.OK(os.Symlink(target, path))
	return path
}
