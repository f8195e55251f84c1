//go:build integration && unix

package formats

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/text/encoding/unicode"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// The checks of this file move, rename and damage the plain file of each format.

func secondFile(t *guarantee.T, h *harness) {
	_, good, bad := h.pair()
	h.confirm("narrow", []string{good}, narrow)
	h.confirm("wide", []string{bad}, wide)
	h.control("named twice", good, good)
	wantFound(t, "last", h.ask("", good, bad))
	wantFound(t, "first", h.ask("", bad, good))
}

func inFolder(t *guarantee.T, h *harness) {
	dir, _, bad := h.pair()
	wantFound(t, "subfolder", h.ask("", dir))
	text := rig.ReadText(t.T, bad)
	must.OK(os.Remove(bad))
	h.control("without the file", dir)
	base := filepath.Base(bad)
	for _, name := range []string{".hidden/." + base, strings.ToUpper(base), "no extension"} {
		path := save(filepath.Join(dir, name), text)
		wantFound(t, name, h.ask("", dir))
		must.OK(os.Remove(path))
	}
}

// Files are decoded some hundred at a time.
func lastOfMany(t *guarantee.T, h *harness) {
	_, good, bad := h.pair()
	for i := range 300 {
		save(filepath.Join(filepath.Dir(bad), fmt.Sprint(i, ".txt")), "notes")
	}
	save(filepath.Join(filepath.Dir(bad), "0"+filepath.Ext(good)), rig.ReadText(t.T, good))
	wantFound(t, "folder", h.ask("", filepath.Dir(bad)))
}

func behindLink(t *guarantee.T, h *harness) {
	_, good, bad := h.pair()
	dir := filepath.Dir(good)
	link(dir, filepath.Join(dir, "loop"))
	h.control("loop", dir)
	toFile := link(bad, filepath.Join(dir, "more", filepath.Base(bad)))
	wantFound(t, "named link", h.ask("", good, toFile))
	wantFound(t, "link to a file", h.ask("", dir))
	must.OK(os.Remove(toFile))
	link(filepath.Dir(bad), filepath.Join(dir, "prod"))
	wantFound(t, "link to a folder", h.ask("", dir))
}

func standardInput(t *guarantee.T, h *harness) {
	_, good, bad := h.pair()
	wantFound(t, "after a file", h.ask(rig.ReadText(t.T, bad), good, "-"))
	wantFound(t, "before a file", h.ask(rig.ReadText(t.T, good), "-", bad))
	wantUnread(t, "empty", h.ask("", good, "-"), "stdin")
}

// Permissions would not stop a test that runs as root, so the file is missing in other ways.
func missingFile(t *guarantee.T, h *harness) {
	dir, good, bad := h.pair()
	absent := filepath.Join(dir, "absent", filepath.Base(good))
	wantUnread(t, "named", h.ask("", good, absent), absent)
	both := h.ask("", absent, bad)
	wantUnread(t, "beside a finding", both, absent)
	wantFound(t, "after a missing file", both)
	must.OK(os.Remove(bad))
	wantUnread(t, "empty folder", h.ask("", good, filepath.Dir(bad)), filepath.Dir(bad))
	link(absent, bad)
	wantUnread(t, "broken link", h.ask("", dir), bad)
}

func truncatedFile(t *guarantee.T, h *harness) {
	dir, good, bad := h.pair()
	text := rig.ReadText(t.T, bad)
	save(bad, text[:len(text)*4/5])
	wantUnread(t, "named", h.ask("", good, bad), bad)
	wantListed(t, h.ask("", dir), bad, h.knownByText)
	save(bad, "")
	wantUnread(t, "empty", h.ask("", good, bad), bad)
	wantListed(t, h.ask("", dir), bad, h.knownIfEmpty)
}

func oversizedFile(t *guarantee.T, h *harness) {
	dir, good, bad := h.pair()
	must.OK(os.Truncate(bad, inventory.MaxFile+1))
	wantUnread(t, "named", h.ask("", good, bad), bad)
	wantListed(t, h.ask("", dir), bad, h.knownByName)
	padded := rig.ReadText(t.T, good) + strings.Repeat(" ", inventory.MaxFile)
	wantUnread(t, "piped", h.ask(padded, good, "-"), "standard input")
}

// Credentials and compiled sets have a lower limit than other files.
func largeFile(t *guarantee.T, h *harness) {
	dir, _, bad := h.pair()
	save(bad, rig.ReadText(t.T, bad)+strings.Repeat(" ", inventory.MaxCredential))
	wantNotClean(t, "folder", h.ask("", dir))
}

func unknownFile(t *guarantee.T, h *harness) {
	dir, good, bad := h.pair()
	for what, text := range map[string]string{"encrypted": "\x00GITCRYPT\x00\x9c\xff", "of another program": `{"colour": "red"}`} {
		save(bad, text)
		wantUnread(t, what, h.ask("", good, bad), bad)
	}
	wantUnread(t, "after its folder", h.ask("", dir, bad), bad)
}

func savedOnWindows(t *guarantee.T, h *harness) {
	dir, good, bad := h.pair()
	for _, path := range []string{good, bad} {
		save(path, strings.ReplaceAll(rig.ReadText(t.T, path), "\n", "\r\n"))
	}
	h.confirm("CRLF", []string{bad}, wide)
	h.control("CRLF", good)
	wantFound(t, "CRLF", h.ask("", dir))

	text := rig.ReadText(t.T, bad)
	save(bad, "\uFEFF"+text)
	wantNotClean(t, "byte order mark", h.ask("", dir))
	utf16 := must.Get(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text))
	save(bad, utf16)
	wantNotClean(t, "UTF-16", h.ask("", dir))
	save(bad, utf16[2:])
	wantNotClean(t, "UTF-16 without a mark", h.ask("", good, bad))
}
