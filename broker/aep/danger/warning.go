package danger

import (
	"strings"
)

// Warning holds the page's texts for the most serious danger of a request.
type Warning struct {
	Kind     Kind   `json:"kind"`
	Sign     string `json:"sign"`         // follows "Dangerous: ", for example "no way back"
	Question string `json:"question"`     // the heading, for example "Overwrite a shared branch?"
	Tick     string `json:"tick"`         // checkbox label after "I know: ", for example "others may lose work"
	On       string `json:"on,omitempty"` // agent text shown after Tick and " on ", for example "main"
}

var warnings = map[Kind]Warning{
	Download:   {Sign: "runs a download", Question: "Run code from the network?", Tick: "this runs code that is not shown here"},
	Overwrites: {Sign: "no way back", Question: "Overwrite shared work?", Tick: "others may lose work"},
	Deletes:    {Sign: "deletes", Question: "Delete this?", Tick: "what is deleted may not come back"},
	Secrets:    {Sign: "touches secrets", Question: "Let the agent at secrets?", Tick: "the agent may read, change or pass on secrets"},
	Rights:     {Sign: "takes more rights", Question: "Give the agent more rights?", Tick: "the agent may then do more without asking"},
	Listed:     {Sign: "a name on your list", Question: "Touch what is on your list?", Tick: "this names something that we protect"},
	Hidden:     {Sign: "hidden text", Question: "Allow text that hides something?", Tick: "the text is not what it looks like"},
	Unclear:    {Sign: "cannot be read in advance", Question: "Run what cannot be checked?", Tick: "the text does not show all that will run"},
	Severe:     {Sign: "the agent says so", Question: "Allow what the agent calls risky?", Tick: "the agent itself warns of this"},
}

// Warning returns the texts for the most serious finding, or nil if there is none.
func (v *Verdict) Warning() *Warning {
	if !v.Dangerous() {
		return nil
	}
	w := warnings[v.Findings[0].Kind]
	unseen := "the redacted part could be anything"
	if v.hidesCode {
		unseen = "a redacted part looks like code, and I cannot read it"
	}
	onlyRedacted := v.Findings[0].Kind == Unclear && !v.opaque
	if onlyRedacted {
		w = Warning{Sign: "a part is redacted", Question: "Allow what is not shown whole?", Tick: unseen}
	}
	w.Kind = v.Findings[0].Kind
	var branches []string
	for _, n := range v.Names {
		if n.Kind == "branch" {
			branches = append(branches, n.Text)
		}
	}
	// Ask about the branch only if it is the sole danger, so that the question hides nothing.
	if w.Kind == Overwrites && len(v.Findings) == 1 && branches != nil {
		w.Question, w.On = "Overwrite a shared branch?", strings.Join(branches, ", ")
	}
	for i, f := range v.Findings[1:] {
		if f.Kind != v.Findings[i].Kind && f.Kind != Unclear && f.Kind != Severe {
			w.Tick += "; " + warnings[f.Kind].Tick
		}
	}
	if v.redacted && !onlyRedacted {
		w.Tick += "; " + unseen
	}
	return &w
}
