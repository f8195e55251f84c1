package danger

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Limits of one verdict.
const (
	MaxText     = 64 << 10 // bytes that are read and shown
	maxFindings = 16       // of one kind
	maxWords    = 100      // of a command that a group or a rule may approve
	maxNames    = 20
	maxDepth    = 8       // of scripts inside commands
	maxSteps    = 1 << 16 // words that are looked at; a wrapper has its words looked at again
)

// Kind is a kind of danger.
type Kind string

// The kinds of danger.
const (
	Download   Kind = "download"   // runs code from the network
	Overwrites Kind = "overwrites" // shared work
	Deletes    Kind = "deletes"
	Secrets    Kind = "secrets"
	Rights     Kind = "rights"  // takes more rights, or changes what guards the agent
	Listed     Kind = "listed"  // names something on the operator's list
	Hidden     Kind = "hidden"  // the text hides something or pretends
	Unclear    Kind = "unclear" // cannot be parsed, is redacted, or is computed at run time
	Severe     Kind = "severe"  // the agent says so
)

var gravestFirst = []Kind{Download, Overwrites, Deletes, Secrets, Rights, Listed, Hidden, Unclear, Severe}

// Finding is one danger. Start and End are the bytes of the dangerous words, and equal if no words show it.
type Finding struct {
	Kind       Kind
	Start, End int
}

// Name is something that a command names.
type Name struct {
	Kind string `json:"kind"` // host, file, branch, remote
	Text string `json:"text"`
}

// Request is what an agent asks for.
type Request struct {
	Text   string
	Shell  bool   // Text is a shell's command; else it is a tool's input as JSON, or prose
	Tool   string // the tool's name
	Cwd    string
	Severe bool // the event's severity is above that of an ordinary request
}

// Verdict is what [List.Judge] found.
type Verdict struct {
	Findings []Finding // gravest first
	Names    []Name
	Labels   int  // places that hide something or pretend
	Marks    bool // there are control or direction marks: the request can only be denied
	TooLong  bool // the text is not shown whole: the request can only be denied

	// Words are those of a lone command whose words are all literal. Program counts the first of them that name the program and
	// its subcommand; it is 0 if that cannot be told.
	Words   []string
	Program int
	// Alone says why no group and no rule may approve the request. It is empty if they may.
	Alone string

	text string
}

// Dangerous reports whether there is a finding.
func (v *Verdict) Dangerous() bool { return len(v.Findings) > 0 }

// Alike returns the program and subcommand, which alike commands share, or "" if the command belongs to no group.
func (v *Verdict) Alike() string {
	if v.Dangerous() {
		return ""
	}
	return strings.Join(v.Words[:v.Program], " ")
}

// List has the operator's own dangerous names. The zero List has none.
type List struct{ names *regexp.Regexp }

// NewList returns the list of these names. A name counts wherever it stands in a command or its folder, in any case.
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

// Judge reads a request, in time that is linear in its length up to MaxText.
func (l List) Judge(r Request) *Verdict {
	j := &judge{Verdict: &Verdict{text: head(r.Text, MaxText)}, list: l, cwd: head(r.Cwd, 1024), found: map[Kind]int{}}
	whole := word{text: j.text, end: len(j.text)}
	if r.Shell {
		j.plain(j.script(whole))
	} else {
		j.tool(r.Tool, whole)
	}
	j.wholeText()
	if r.Severe {
		j.add(Severe, word{})
	}
	slices.SortStableFunc(j.Findings, func(a, b Finding) int {
		return cmp.Compare(slices.Index(gravestFirst, a.Kind), slices.Index(gravestFirst, b.Kind))
	})
	if j.TooLong = j.TooLong || len(j.text) < len(r.Text); j.TooLong {
		j.add(Unclear, word{})
	}
	if j.Dangerous() {
		j.Alone = "Dangerous"
	}
	return j.Verdict
}

// judge is the state of one verdict in the making.
type judge struct {
	*Verdict
	list         List
	cwd          string
	found        map[Kind]int
	depth, steps int
	guessing     bool   // the text may be no command at all, so it is not unclear if it reads as none
	fetches      []word // programs that download
	runs         []word // programs that run code which the command does not show
	database     bool   // a client of a database is called
}

func (j *judge) add(kind Kind, at word) {
	f := Finding{kind, at.start, at.end}
	if j.found[kind] < maxFindings && !(j.guessing && kind == Unclear) && !slices.Contains(j.Findings, f) {
		j.found[kind]++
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

// wholeText finds what no single command shows.
func (j *judge) wholeText() {
	if len(j.fetches) > 0 && len(j.runs) > 0 {
		j.add(Download, j.fetches[0])
		j.add(Download, j.runs[0])
	}
	if j.database { // the statement may come by an argument, a pipe or a here-document
		j.addMatches(Deletes, tables().sqlDeletes)
		j.addMatches(Overwrites, tables().sqlOverwrites)
		j.addMatches(Rights, tables().sqlRights)
	}
	if j.list.names != nil {
		j.addMatches(Listed, j.list.names)
		if j.list.names.MatchString(j.cwd) {
			j.add(Listed, word{})
		}
	}
	j.addMatches(Unclear, tables().redacted)
	labels, end := findLabels(j.text)
	j.Labels, j.TooLong = len(labels), end < len(j.text)
	for _, l := range labels {
		j.Marks = j.Marks || l.mark
		j.add(Hidden, word{})
	}
}
