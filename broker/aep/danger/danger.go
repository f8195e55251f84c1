package danger

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/broker/aep/internal/change"
)

// Limits of one verdict.
const (
	MaxText     = 64 << 10 // bytes that are analysed and shown
	maxFindings = 16       // limit for each kind
	maxWords    = 100      // most words in a command that a group or a rule may approve
	maxNames    = 20
	maxDepth    = 8       // nesting of scripts inside commands
	maxSteps    = 1 << 16 // words examined; the arguments of a wrapper count again
)

// Kind is a kind of danger.
type Kind string

// The kinds of danger.
const (
	Download   Kind = "download"   // runs code from the network
	Overwrites Kind = "overwrites" // overwrites shared work
	Deletes    Kind = "deletes"
	Secrets    Kind = "secrets"
	Rights     Kind = "rights"  // gains privileges, or changes the agent's safeguards
	Listed     Kind = "listed"  // names something on the operator's list of dangerous names
	Hidden     Kind = "hidden"  // has invisible or look-alike characters
	Unclear    Kind = "unclear" // cannot be parsed, is redacted, or is computed at run time
	Severe     Kind = "severe"  // the agent marked the request as severe
)

var gravestFirst = []Kind{Download, Overwrites, Deletes, Secrets, Rights, Listed, Hidden, Unclear, Severe}

// Finding is one danger. Start and End are the byte offsets of the dangerous words. They are equal if there is nothing to highlight.
type Finding struct {
	Kind       Kind
	Start, End int
}

// Name is a host, file, branch or remote that appears in a command.
type Name struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

// Request is what an agent asks for.
type Request struct {
	Text   string
	Shell  bool // Text is a shell command; otherwise it is a tool's JSON input, or prose
	Tool   string
	Cwd    string
	Severe bool // the event's severity is above that of an ordinary request
	Hides  Kind // the gravest danger that redaction has removed from Text and Cwd; Unclear if a placeholder stands for code
}

// Verdict is what [List.Judge] found.
type Verdict struct {
	Findings []Finding // gravest first
	Names    []Name
	Labels   int  // number of invisible or look-alike spans
	Marks    bool // the text has control or bidi characters, so the request can only be denied
	TooLong  bool // the text is not shown whole: the request can only be denied
	Crowded  bool // TooLong is set because the text has too many labels

	// Words is set if the request is a single command of literal words, apart from what only joins or shortens its output, as 2>&1 | tail
	// does. Core is the text of that command. The first Program words name the program and its subcommand. Program is 0 if that is ambiguous.
	Words   []string
	Core    string
	Program int
	// Alone is the reason why no group and no widened rule may approve the request, or empty.
	Alone string
	// Exact is set if a rule for this very text may approve the request.
	Exact bool
	// Widens is set if the program and its subcommand are known as routine work, so that a rule for any arguments may be offered.
	Widens bool
	// Targets is set if the program runs each of its arguments as a task of its own, as make does.
	Targets bool
	// Files is set if a tool writes or edits files. The verdict's text is then a summary, with the files' names.
	Files []FileChange

	text      string
	launcher  int  // see launcherWords
	redacted  bool // the text has a placeholder
	hidesCode bool
	opaque    bool // something other than a placeholder is Unclear
}

// Dangerous reports whether there is a finding.
func (v *Verdict) Dangerous() bool { return len(v.Findings) > 0 }

// Alike returns the program and subcommand, by which similar commands are grouped. It returns "" if the command cannot be grouped.
func (v *Verdict) Alike() string {
	if v.Dangerous() {
		return ""
	}
	return strings.Join(v.Words[:v.Program], " ")
}

// List has the operator's own dangerous names. The zero List has none.
type List struct{ names *regexp.Regexp }

// NewList returns a List of names. A name matches anywhere in a command or its working directory, ignoring case.
func NewList(names []string) List {
	var quoted []string
	for _, name := range names {
		if name != "" {
			quoted = append(quoted, regexp.QuoteMeta(strings.ToValidUTF8(name, "")))
		}
	}
	if quoted == nil {
		return List{}
	}
	return List{regexp.MustCompile("(?i)" + strings.Join(quoted, "|"))}
}

// Judge analyses a request, in linear time. It reads at most MaxText bytes, but more of the text of files.
func (l List) Judge(r Request) *Verdict {
	files, input := change.Read(r.Tool, r.Text), r.Text
	if files != nil && !r.Shell {
		r.Text = files.Summary()
	}
	j := &judge{Verdict: &Verdict{text: head(r.Text, MaxText)}, list: l, cwd: head(r.Cwd, 1024), found: map[Kind]int{}}
	whole := word{text: j.text, end: len(j.text)}
	switch {
	case r.Shell:
		j.plain(j.script(whole))
	case files != nil:
		j.Marks = HasMarks(input) // the hook receiver also refuses a mark in the lines that a diff leaves out
		j.change(files)
	default:
		j.tool(r.Tool, whole)
	}
	j.wholeText()
	if r.Hides == Unclear {
		j.hidesCode = true
		j.placeholder(word{})
	} else if slices.Contains(gravestFirst, r.Hides) {
		j.add(r.Hides, word{})
	}
	if r.Severe {
		j.add(Severe, word{})
	}
	if j.TooLong = j.Crowded || len(j.text) < len(r.Text); j.TooLong {
		j.add(Unclear, word{})
	}
	slices.SortStableFunc(j.Findings, func(a, b Finding) int {
		return cmp.Compare(slices.Index(gravestFirst, a.Kind), slices.Index(gravestFirst, b.Kind))
	})
	if j.Dangerous() {
		j.Alone, j.Exact = "Dangerous", false
	}
	return j.Verdict
}

// judge holds the state while a Verdict is built.
type judge struct {
	*Verdict
	list         List
	cwd          string
	found        map[Kind]int
	depth, steps int
	guessing     bool   // the text may be prose, so a parse failure is not reported as Unclear
	searches     bool   // the tool's query is no SQL
	fetches      []word // programs that download
	runs         []word // programs that run code which the command does not show
	database     bool   // the command runs a database client
	console      bool   // or passes code to a framework
}

func (j *judge) add(kind Kind, at word) {
	if kind == Unclear && j.guessing {
		return
	}
	j.opaque = j.opaque || kind == Unclear
	j.record(Finding{kind, at.start, at.end})
}

func (j *judge) placeholder(at word) {
	j.redacted = true
	j.record(Finding{Unclear, at.start, at.end})
}

func (j *judge) record(f Finding) {
	if j.found[f.Kind] < maxFindings && !slices.Contains(j.Findings, f) {
		j.found[f.Kind]++
		j.Findings = append(j.Findings, f)
	}
}

func (j *judge) name(kind, text string) {
	if n := (Name{kind, Line(text, 200)}); text != "" && len(j.Names) < maxNames && !slices.Contains(j.Names, n) {
		j.Names = append(j.Names, n)
	}
}

func (j *judge) addMatches(kind Kind, re *regexp.Regexp) {
	for _, at := range re.FindAllStringIndex(j.text, maxFindings) {
		j.add(kind, word{start: at[0], end: at[1]})
	}
}

// wholeText finds dangers that span several commands, or are in the raw text.
func (j *judge) wholeText() {
	if len(j.fetches) > 0 && len(j.runs) > 0 {
		j.add(Download, j.fetches[0])
		j.add(Download, j.runs[0])
	}
	if j.database { // SQL may arrive as an argument, through a pipe or in a here-document
		j.addMatches(Deletes, tables().sqlDeletes)
		j.addMatches(Overwrites, tables().sqlOverwrites)
		j.addMatches(Rights, tables().sqlRights)
		j.addMatches(Overwrites, tables().dumpFile)
	}
	if j.console {
		j.addMatches(Deletes, tables().codeDeletes)
	}
	if j.list.names != nil {
		j.addMatches(Listed, j.list.names)
		if j.list.names.MatchString(j.cwd) {
			j.add(Listed, word{})
		}
	}
	for _, at := range tables().redacted.FindAllStringIndex(j.text, maxFindings) {
		j.placeholder(word{start: at[0], end: at[1]})
	}
	labels, end := findLabels(j.text, true)
	j.labelled(labels, end < len(j.text))
}

// labelled records the labels of a text. cut says that it has too many to show.
func (j *judge) labelled(labels []label, cut bool) {
	j.Labels += len(labels)
	j.Crowded = j.Crowded || cut
	for _, l := range labels {
		j.Marks = j.Marks || l.mark
		j.add(Hidden, word{})
	}
}
