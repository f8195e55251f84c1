package audit

import (
	"cmp"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	sarifVersion = "2.1.0"
	sarifSchema  = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"
	toolName     = "cotalctl"
	toolURL      = "https://github.com/cotalctl/cotalctl"
	// srcRoot is the base URI of the user's files. embeddedRoot is the base URI of the contracts built into the tool.
	srcRoot      = "%SRCROOT%"
	embeddedRoot = "CONTRACTS"
	embeddedHost = "https://github.com/"
	// fingerprintKey must change if the way to compute a fingerprint does.
	fingerprintKey = "cotalctl/v2"
	// lineHashKey is the fingerprint by which GitHub tracks an alert.
	lineHashKey = "primaryLocationLineHash"
	// maxSARIFResults is how many results of a run GitHub shows.
	maxSARIFResults = 5000
)

type (
	sarifLog struct {
		Schema  string     `json:"$schema"`
		Version string     `json:"version"`
		Runs    []sarifRun `json:"runs"`
	}
	sarifRun struct {
		Tool        sarifTool                `json:"tool"`
		Invocations []sarifInvocation        `json:"invocations"`
		Bases       map[string]sarifArtifact `json:"originalUriBaseIds"`
		Results     []sarifResult            `json:"results"`
		Columns     string                   `json:"columnKind"`
	}
	sarifTool struct {
		Driver sarifDriver `json:"driver"`
	}
	sarifDriver struct {
		Name    string      `json:"name"`
		Version string      `json:"version,omitempty"`
		URI     string      `json:"informationUri"`
		Rules   []sarifRule `json:"rules"`
	}
	sarifRule struct {
		ID         string         `json:"id"`
		Short      sarifText      `json:"shortDescription"`
		Full       sarifText      `json:"fullDescription"`
		Help       sarifText      `json:"help"`
		HelpURI    string         `json:"helpUri,omitempty"`
		Config     sarifConfig    `json:"defaultConfiguration"`
		Properties sarifRuleProps `json:"properties"`
	}
	sarifConfig struct {
		Level string `json:"level"`
	}
	sarifRuleProps struct {
		Tags []string `json:"tags"`
		Kind string   `json:"kind,omitempty"`
		Cite string   `json:"cite"`
	}
	sarifText struct {
		Text string `json:"text"`
	}
	sarifArtifact struct {
		URI         string     `json:"uri,omitempty"`
		BaseID      string     `json:"uriBaseId,omitempty"`
		Description *sarifText `json:"description,omitempty"`
	}
	sarifInvocation struct {
		Successful    bool                `json:"executionSuccessful"`
		Notifications []sarifNotification `json:"toolExecutionNotifications"`
	}
	sarifNotification struct {
		Level     string          `json:"level"`
		Message   sarifText       `json:"message"`
		Locations []sarifLocation `json:"locations,omitempty"`
	}
	sarifResult struct {
		RuleID       string             `json:"ruleId"`
		RuleIndex    int                `json:"ruleIndex"`
		Level        string             `json:"level"`
		Message      sarifText          `json:"message"`
		Locations    []sarifLocation    `json:"locations"`
		Fingerprints map[string]string  `json:"partialFingerprints"`
		Suppressions []sarifSuppression `json:"suppressions"`
		Properties   sarifResultProps   `json:"properties"`
	}
	sarifResultProps struct {
		Subject string   `json:"subject"`
		Entry   string   `json:"entry"`
		Dir     string   `json:"dir"`
		Rows    []string `json:"rows"`
		Cite    string   `json:"cite"`
		Witness string   `json:"witness"`
		Cause   string   `json:"cause"`
	}
	sarifLocation struct {
		Physical *sarifPhysical `json:"physicalLocation,omitempty"`
		Logical  []sarifLogical `json:"logicalLocations,omitempty"`
	}
	sarifPhysical struct {
		Artifact sarifArtifact `json:"artifactLocation"`
		Region   sarifRegion   `json:"region"`
	}
	sarifRegion struct {
		StartLine   int `json:"startLine"`
		StartColumn int `json:"startColumn,omitempty"`
	}
	sarifLogical struct {
		Name string `json:"fullyQualifiedName"`
		Kind string `json:"kind"`
	}
	sarifSuppression struct {
		Kind          string `json:"kind"`
		Status        string `json:"status"`
		Justification string `json:"justification"`
	}
)

// sarifMarkup matches what SARIF reads as markup even in plain text: the brackets of a link, and a numbered placeholder (§3.11.5, §3.11.6).
var sarifMarkup = lazy.Regexp(`[\\[\]]|\{\d+\}`)

// sarifMessage returns a text that stays text, whatever names it quotes.
func sarifMessage(text string) sarifText {
	hasLink := strings.Contains(text, "](")
	return sarifText{sarifMarkup().ReplaceAllStringFunc(text, func(markup string) string {
		switch {
		case markup[0] == '{':
			return "{" + markup + "}"
		case hasLink:
			return `\` + markup
		}
		return markup
	})}
}

// writeSARIF writes a log of one run. It lists every rule, including those without a result.
func (r *Report) writeSARIF(w io.Writer, o Render) error {
	rules := r.allRules()
	index := map[string]int{}
	driver := sarifDriver{Name: toolName, Version: o.Version, URI: toolURL, Rules: []sarifRule{}}
	for i := range rules {
		index[rules[i].Code] = i
		driver.Rules = append(driver.Rules, rules[i].sarif())
	}
	run := sarifRun{Tool: sarifTool{driver}, Invocations: []sarifInvocation{r.sarifInvocation(o)}, Results: []sarifResult{},
		Columns: "unicodeCodePoints",
		Bases: map[string]sarifArtifact{
			srcRoot:      {Description: &sarifText{"the directory in which the audit ran"}},
			embeddedRoot: {URI: embeddedHost, Description: &sarifText{"the sources of the contracts that ship with the tool"}},
		}}
	for _, f := range r.sarifFindings(o) {
		run.Results = append(run.Results, f.sarif(index[f.Code], o.Dir))
	}
	return writeJSON(w, sarifLog{Schema: sarifSchema, Version: sarifVersion, Runs: []sarifRun{run}})
}

// sarifFinding is a finding with its two fingerprints.
type sarifFinding struct {
	*Finding
	id, lineHash string
}

// sarifFindings selects and orders the results: unsuppressed ones first, then by severity, then in report order.
func (r *Report) sarifFindings(o Render) []*sarifFinding {
	var open, suppressed []*sarifFinding
	all := r.fingerprinted(o.Dir)
	slices.SortStableFunc(all, func(a, b *sarifFinding) int { return cmp.Compare(rank(a.Severity), rank(b.Severity)) })
	for _, f := range all {
		switch {
		case !o.inSARIF(f.Finding):
		case f.Counts():
			open = append(open, f)
		default:
			suppressed = append(suppressed, f)
		}
	}
	all = append(open, suppressed...)
	return all[:min(len(all), maxSARIFResults)]
}

// fingerprinted computes the fingerprints of all findings. Findings with the same fingerprint are numbered by position, so each lineHashKey
// value is unique, and depends neither on the report's order nor on which findings are written.
func (r *Report) fingerprinted(dir string) []*sarifFinding {
	all := make([]*sarifFinding, len(r.Findings))
	byID := map[string][]*sarifFinding{}
	for i := range r.Findings {
		f := &sarifFinding{Finding: &r.Findings[i], id: r.Findings[i].fingerprint(dir)}
		all[i], byID[f.id] = f, append(byID[f.id], f)
	}
	for id, same := range byID {
		slices.SortStableFunc(same, func(a, b *sarifFinding) int {
			return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Subject, b.Subject),
				cmp.Compare(a.Entry, b.Entry), cmp.Compare(a.Message, b.Message))
		})
		for n, f := range same {
			f.lineHash = fmt.Sprintf("%s:%d", id[:32], n+1)
		}
	}
	return all
}

func (o Render) inSARIF(f *Finding) bool {
	return o.shows(f) && (f.Counts() || !o.OmitSuppressed)
}

// Truncation returns a line that says how many findings [Report.Write] drops because of a limit of the format, or "". Only SARIF has a
// limit.
func (r *Report) Truncation(o Render) string {
	n := 0
	for i := range r.Findings {
		if o.inSARIF(&r.Findings[i]) {
			n++
		}
	}
	if o.Format != FormatSARIF || n <= maxSARIFResults {
		return ""
	}
	return fmt.Sprintf("SARIF holds %d of %d results, the most that GitHub shows: "+
		"suppressed ones were dropped first, then the least severe; -o json has all", maxSARIFResults, n)
}

func (r *Rule) sarif() sarifRule {
	help := cmp.Or(clean(r.Help), "see "+clean(r.Cite))
	return sarifRule{ID: r.Code, Short: sarifMessage(sentence(r.Title)), Full: sarifMessage(sentence(r.Title + " (" + r.Cite + ")")),
		Help: sarifMessage(sentence(help)), HelpURI: r.URL(), Config: sarifConfig{r.Severity},
		Properties: sarifRuleProps{Tags: []string{"security", r.Family}, Kind: r.Kind, Cite: r.Cite}}
}

// sentence ends a text with a full stop, as SARIF asks.
func sentence(text string) string { return strings.TrimRight(clean(text), ".") + "." }

// sarifInvocation reports inputs that failed or were skipped, and results that were cut.
func (r *Report) sarifInvocation(o Render) sarifInvocation {
	out := sarifInvocation{Successful: len(r.problems) == 0, Notifications: []sarifNotification{}}
	for _, p := range r.problems {
		n := sarifNotification{Level: Error, Message: sarifMessage(clean(p.Error()))}
		if p.Pos != (problem.Pos{}) {
			n.Locations = []sarifLocation{{Physical: physical(o.Dir, problem.Redact(p.Pos.File), p.Pos.Line, p.Pos.Col)}}
		}
		out.Notifications = append(out.Notifications, n)
	}
	if cut := r.Truncation(o); cut != "" {
		out.Notifications = append(out.Notifications, sarifNotification{Level: Warning, Message: sarifText{cut}})
	}
	if r.Skipped > 0 {
		out.Notifications = append(out.Notifications, sarifNotification{Level: Note,
			Message: sarifMessage(clean(r.skipped(r.Skipped)))})
	}
	return out
}

func (f *sarifFinding) sarif(rule int, dir string) sarifResult {
	text := f.Subject + ": " + f.Message
	if f.Entry != "" {
		text += "; entry " + f.Entry
	}
	if f.Witness != "" {
		text += "; for example " + f.Witness
	}
	text += f.seeAlso()
	out := sarifResult{RuleID: f.Code, RuleIndex: rule, Level: f.Severity, Message: sarifMessage(sentence(text)),
		Fingerprints: map[string]string{fingerprintKey: f.id, lineHashKey: f.lineHash}, Suppressions: []sarifSuppression{},
		Properties: sarifResultProps{clean(f.Subject), clean(f.Entry), f.Dir, f.Rows, f.Cite, clean(f.Witness), f.Cause}}
	at := sarifLocation{Logical: []sarifLogical{{Name: clean(f.Subject), Kind: "member"}}}
	if f.File != "" {
		at.Physical = physical(dir, f.File, f.Line, 0)
	}
	out.Locations = []sarifLocation{at}
	if f.Waived != nil {
		out.Suppressions = append(out.Suppressions,
			sarifSuppression{"inSource", "accepted", clean(f.Waived.Reason) + " (" + f.Waived.term() + ")"})
	}
	if f.Baselined {
		out.Suppressions = append(out.Suppressions, sarifSuppression{"external", "accepted", "listed in the baseline"})
	}
	return out
}

// physical returns the SARIF location of a position. GitHub rejects https URIs and looks up every relative URI in the user's repository. So
// an embedded contract gets a relative URI that begins with the name of this tool's repository.
func physical(dir, file string, line, col int) *sarifPhysical {
	out := &sarifPhysical{Region: sarifRegion{StartLine: max(line, 1), StartColumn: max(col, 0)}}
	if source, ok := matrix.EmbeddedSource(file); ok && !exists(filepath.Join(dir, file)) {
		out.Artifact.URI, out.Artifact.BaseID = strings.TrimPrefix(checks.PagesURL, embeddedHost)+source, embeddedRoot
		return out
	}
	uri, relative := fileURI(dir, file)
	out.Artifact.URI = uri
	if relative {
		out.Artifact.BaseID = srcRoot
	}
	return out
}
