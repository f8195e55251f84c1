package root_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
)

// manualPage is a Markdown page, split for TestManual.
type manualPage struct {
	name   string // relative to the repository
	prose  string
	blocks []fencedBlock
	lines  []shownLine // the commands that the script has not taken yet
}

type fencedBlock struct {
	language, text string
	caption        string // the last line of prose before the block
	number         int    // the number of the first line
}

// shownLine is one shell command of a page, without its comment. It may span several lines.
type shownLine struct {
	number       int
	text, output string
	exit         int
}

var (
	cotalctlCall = regexp.MustCompile(`(?m)(?:^|[\s(])cotalctl ([^\n]*)`)
	prompted     = regexp.MustCompile(`(?m)^\$ `)
	quotedWord   = regexp.MustCompile(`'[^']*'|"(?:[^"\\]|\\.)*"`)
	shellComment = regexp.MustCompile(quotedWord.String() + `|(?m:(?:^|[ \t]+)#.*)`)
	shownExit    = regexp.MustCompile(`# exit (\d)`)
	unfinished   = regexp.MustCompile(`['"]|(\\|\||&&)$`)
	loopStart    = regexp.MustCompile(`(?m)(^|; )\s*do\b`)
	loopEnd      = regexp.MustCompile(`(?m)(^|[;&] )\s*done\b`)
)

func (l shownLine) isCotalctl() bool { return cotalctlCall.MatchString(l.text) }

func (b fencedBlock) hasCommands() bool {
	untyped := b.language == "" || b.language == "text"
	return b.language == "sh" || b.language == "console" || untyped && (prompted.MatchString(b.text) || strings.HasPrefix(b.text, "cotalctl "))
}

// manualPages returns all pages but the decision records, which describe the past.
func manualPages(t *testing.T) []*manualPage {
	var pages []*manualPage
	add := func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".md" || path.Dir(name) == "docs/adr" {
			return err
		}
		page, err := readPage(name)
		pages = append(pages, page)
		return err
	}
	for _, root := range []string{"README.md", "examples", "docs"} {
		if err := fs.WalkDir(os.DirFS("../../../.."), root, add); err != nil {
			t.Fatal(err)
		}
	}
	return pages
}

func readPage(name string) (*manualPage, error) {
	data, err := os.ReadFile("../../../../" + name)
	return splitPage(name, string(data)), err
}

func splitPage(name, text string) *manualPage {
	page := &manualPage{name: name}
	var prose strings.Builder
	var block *fencedBlock
	var indent, caption string
	for i, line := range strings.Split(text, "\n") {
		before, language, fence := strings.Cut(line, "```")
		switch fence = fence && strings.TrimSpace(before) == ""; {
		case fence && block == nil:
			block, indent = &fencedBlock{language: language, caption: caption, number: i + 2}, before
		case fence:
			page.blocks, page.lines = append(page.blocks, *block), append(page.lines, block.commands()...)
			block, caption = nil, ""
		case block != nil:
			block.text += strings.TrimPrefix(line, indent) + "\n"
		case line != "":
			caption = line
			prose.WriteString(line + " ")
		}
	}
	page.prose = prose.String()
	return page
}

// commands splits a block into commands. In a block with prompts, the lines after a command are its output.
func (b fencedBlock) commands() []shownLine {
	if !b.hasCommands() {
		return nil
	}
	var lines []shownLine
	console, open := b.language == "console" || prompted.MatchString(b.text), false
	for i, text := range strings.Split(b.text, "\n") {
		command, prompt := strings.CutPrefix(text, "$ ")
		switch {
		case open:
			lines[len(lines)-1].text += "\n" + strings.TrimPrefix(text, "> ")
		case prompt || !console && withoutComments(text) != "":
			lines = append(lines, shownLine{number: b.number + i, text: command})
		case console && len(lines) > 0:
			lines[len(lines)-1].output += text + "\n"
			continue
		default:
			continue
		}
		bare := quotedWord.ReplaceAllString(withoutComments(lines[len(lines)-1].text), "x")
		open = unfinished.MatchString(bare) || loopStart.MatchString(bare) && !loopEnd.MatchString(bare)
	}
	for i := range lines {
		line := &lines[i]
		if m := shownExit.FindStringSubmatch(line.text); m != nil {
			line.exit, _ = strconv.Atoi(m[1])
		}
		line.text, line.output = strings.ReplaceAll(withoutComments(line.text), "\\\n", ""), strings.TrimSpace(line.output)
	}
	return lines
}

// outputPattern matches output that begins with what a page shows. "…" is any text, or on a line of its own, any lines or none.
func outputPattern(shown string) *regexp.Regexp {
	return regexp.MustCompile(`(?s)\A\s*` + strings.NewReplacer("\n…", ".*", "…", ".*").Replace(regexp.QuoteMeta(shown)))
}

func withoutComments(text string) string {
	return strings.TrimSpace(shellComment.ReplaceAllStringFunc(text, func(match string) string {
		if strings.ContainsAny(match[:1], `'"`) {
			return match
		}
		return ""
	}))
}

// selectLines carries out the selection of the script command page, shown, omit or testedby. It returns the page that is open
// afterwards, and the lines that it took from that page.
func selectLines(page *manualPage, command string, args []string) (_ *manualPage, taken []shownLine, err error) {
	if command == "page" {
		if page, err = readPage(args[0]); err != nil || len(args) == 1 {
			return page, nil, err
		}
	}
	if command == "page" || command == "testedby" {
		args = args[1:]
	}
	if page == nil || len(args) == 0 {
		return nil, nil, errors.New("want an open page, and which of its lines")
	}
	text := args[len(args)-1]
	from, to := 0, 1+slices.IndexFunc(page.lines, func(l shownLine) bool { return strings.Contains(l.text, text) })
	if n, err := strconv.Atoi(args[0]); err == nil {
		to = n
	} else if args[0] == "all" {
		to = len(page.lines)
	} else if args[0] != "to" {
		from = to - 1
	}
	if to < 1 || to > len(page.lines) {
		return nil, nil, fmt.Errorf("%s has no lines left for %q", page.name, args)
	}
	taken = slices.Clone(page.lines[from:to])
	page.lines = slices.Delete(page.lines, from, to)
	return page, taken, nil
}

func commandTree(t *testing.T) *kong.Node {
	parser, err := kong.New(&root.CLI{}, root.Grammar()...)
	if err != nil {
		t.Fatal(err)
	}
	return parser.Model.Node
}
