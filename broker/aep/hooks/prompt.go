package hooks

import (
	"maps"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/internal/change"
	"github.com/cotalctl/cotalctl/broker/aep/internal/redacted"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// maxFolder is the longest working directory that the page shows and checks whole.
const maxFolder = 1024

// The reasons why a request does not show everything that the tool acts on. They are the values of cotalctl.lacks.
const (
	lacksText     = "text"
	lacksEnd      = "end"
	lacksCode     = "code"
	lacksEncoding = "encoding"
)

var lacking = map[string]string{
	lacksText:     "the request is stored without its text",
	lacksEnd:      "the request is too long to show whole",
	lacksCode:     "a redacted part of the request may hide code",
	lacksEncoding: "the request is not valid UTF-8, or is nested too deeply",
}

// shown is a permission request as the approver sees it.
type shown struct {
	prompt, cwd, says        string
	commandDigest, cwdDigest string // of the originals
	shell                    bool
	lacks                    string      // empty if the prompt is whole
	hides                    danger.Kind // the gravest danger that only the original has
	widens                   bool        // the command asks for network access or to leave the agent's sandbox
	mayWiden                 bool        // the command might leave the sandbox, so only a person may answer the request
}

// show returns what a permission request shows at c's capture level.
func (c capture) show(h *hook, list danger.List) shown {
	command, shell := h.command()
	says, _ := h.input["description"].(string)
	s := shown{shell: shell, says: c.text(text(says)), cwd: c.text(text(h.folder()))}
	asks := h.extras()
	s.widens = slices.ContainsFunc(asks, func(name string) bool { return slices.Contains(widening, name) }) ||
		h.agent == Codex && strings.HasPrefix(says, "network-access ")
	if s.mayWiden = shell && (len(asks) > 0 || h.agent == Codex); shell && len(asks) > 0 {
		s.says = c.text(text("Asks for " + strings.Join(asks, ", ") + ". " + says))
	}
	var hidden hiding
	original, limit := command, MaxCommand
	switch {
	case c.level < aep.Redacted:
		s.prompt, s.lacks = c.prompt("", h.agent, "permission", h.tool()), lacksText
		return s
	case shell:
		s.prompt, hidden = showCommand(c.redactor, command)
	default:
		original = string(h.Input)
		s.prompt, hidden = showInput(c.redactor, h.tool(), h.Input)
		if change.Read(h.tool(), s.prompt) != nil {
			limit = change.MaxBytes
		}
	}
	switch {
	case hidden == unreadable || !h.Input.IsValid(): // invalid UTF-8 is shown as U+FFFD
		s.lacks = lacksEncoding
	case len(s.prompt) > limit || len(h.folder()) > maxFolder:
		s.lacks = lacksEnd
	case hidden == anyCode:
		s.lacks = lacksCode
	default:
		s.compare(danger.Request{Text: original, Shell: shell, Tool: h.tool(), Cwd: h.folder()}, list, hidden)
	}
	s.prompt = clip(s.prompt, limit)
	return s
}

// compare notes what tells the original from others that are shown alike, and the danger that redaction has removed.
func (s *shown) compare(original danger.Request, list danger.List, hidden hiding) {
	if !strings.ContainsRune(original.Cwd, utf8.RuneError) { // it may have been any invalid byte
		s.cwdDigest = redacted.Digest(original.Cwd)
	}
	if s.shell && hidden == nothing { // no rule approves a command with a placeholder, and its digest would let a reader guess the secret
		s.commandDigest = redacted.Digest(original.Text)
	}
	if hidden == shortCode {
		s.hides = danger.Unclear
	}
	if !redacted.Maybe(s.prompt) && s.cwd == original.Cwd {
		return
	}
	visible := list.Judge(danger.Request{Text: s.prompt, Shell: s.shell, Tool: original.Tool, Cwd: s.cwd}).Findings
	for _, f := range list.Judge(original).Findings {
		if !slices.ContainsFunc(visible, func(v danger.Finding) bool { return v.Kind == f.Kind }) {
			s.hides = f.Kind
			return
		}
	}
}

// Members of a shell tool's input. Codex sends none of the members listed in widening: its input is the same inside and outside its sandbox.
var (
	harmless = []string{"command", "description", "timeout", "run_in_background", "dir_path", "is_background", "delay_ms"}
	widening = []string{"dangerouslyDisableSandbox", "allowed_domains", "additional_permissions"}
)

// extras returns the sorted members of the tool's input that have a value and are not known to be harmless.
func (h *hook) extras() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(h.input)), func(name string) bool {
		list, isList := h.input[name].([]any)
		return slices.Contains(harmless, name) || h.input[name] == nil || h.input[name] == false || isList && len(list) == 0
	})
}

// folder returns the tool's working directory. Gemini CLI's shell tool can override it with dir_path.
func (h *hook) folder() string {
	dir, _ := h.input["dir_path"].(string)
	switch _, shell := h.command(); {
	case !shell || dir == "":
		return string(h.Cwd)
	case path.IsAbs(dir) || strings.Contains(dir, `:\`):
		return dir
	}
	return path.Join(string(h.Cwd), dir)
}
