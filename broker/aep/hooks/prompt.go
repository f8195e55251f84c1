package hooks

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// shown is a permission request as the approver sees it.
type shown struct {
	prompt, cwd, says string
	shell             bool
	whole             bool // the prompt shows everything that the tool acts on
	widens            bool // the command asks for network access or to leave the agent's sandbox
	mayWiden          bool // the command might leave the sandbox, so only a person may answer the request
}

// show returns what a permission request shows at c's capture level.
func (c capture) show(h *hook) shown {
	command, shell := h.command()
	says, _ := h.input["description"].(string)
	s := shown{shell: shell, says: c.text(text(says)), cwd: c.text(text(h.folder()))}
	asks := h.extras()
	s.widens = slices.ContainsFunc(asks, func(name string) bool { return slices.Contains(widening, name) }) ||
		h.agent == Codex && strings.HasPrefix(says, "network-access ")
	if s.mayWiden = shell && (len(asks) > 0 || h.agent == Codex); shell && len(asks) > 0 {
		s.says = c.text(text("Asks for " + strings.Join(asks, ", ") + ". " + says))
	}
	switch {
	case c.level < aep.Redacted:
		s.prompt = c.prompt("", h.agent, "permission", h.tool())
		return s
	case shell:
		s.prompt, s.whole = showCommand(c.redactor, command)
	default:
		s.prompt, s.whole = showInput(c.redactor, h.Input)
	}
	s.whole = s.whole && len(s.prompt) <= MaxCommand && h.Input.IsValid() // invalid UTF-8 would be shown as U+FFFD, so it is not whole
	s.prompt = clip(s.prompt, MaxCommand)
	return s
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

const plainValue = `[\pL\pN_@+=:/.,%-]*`

var (
	// plain matches a value that a shell passes on as one word.
	plain = lazy.Regexp(`^` + plainValue + `("` + plainValue + `"|'` + plainValue + `')?$`)
	phone = lazy.Regexp(`^[0-9+. -]+$`)
	// asProgram matches a placeholder that could hide a program name: in a command's first word, or after a secret's name and a space.
	asProgram = lazy.Regexp(`(?i)((^|[;&|({\n])\s*\w*([^\s\w=]\S*)?|([=:]|Bearer)\s+)\[REDACTED:`)
	header    = lazy.Regexp(`(?i)Authorization: (Bearer |Basic |token )?\[REDACTED:secret\]`)
)

// showCommand redacts a command. whole is false if a placeholder could hide code.
func showCommand(r aep.Redactor, command string) (prompt string, whole bool) {
	prompt, replaced := r.Explain(command)
	if !slices.ContainsFunc(replaced, isPlaceholder) {
		return prompt, true
	}
	// For example, after token=reboot, $token runs the text that the placeholder hides.
	expands := strings.ContainsAny(prompt, "$`")
	return prompt, !expands && !slices.ContainsFunc(replaced, hidesCode) && !asProgram().MatchString(header().ReplaceAllString(prompt, ""))
}

// showInput redacts the JSON input of a tool other than a shell. whole is false if a placeholder could hide code, such as a script or a
// query.
func showInput(r aep.Redactor, input jsontext.Value) (prompt string, whole bool) {
	input = slices.Clone(input)
	if input.Format(jsontext.AllowInvalidUTF8(true), jsontext.PreserveRawStrings(false)) != nil {
		return "{}", false
	}
	redacted, err := r.JSON(input)
	value := jsontext.Value(redacted)
	if cmp.Or(err, value.Indent(jsontext.WithIndent("  "))) != nil {
		return "{}", false
	}
	before, after := jsontext.NewDecoder(strings.NewReader(string(input))), jsontext.NewDecoder(strings.NewReader(string(value)))
	for {
		was, err := before.ReadToken()
		if err != nil {
			return string(value), true
		}
		is, err := after.ReadToken()
		if err != nil || was.Kind() != is.Kind() && is.Kind() != '"' || is.String() != was.String() && hidesInValue(r, was.String(), is.String()) {
			return string(value), false
		}
	}
}

// hidesInValue reports whether redacting the value "was" to "is" could hide code. A value that was redacted because of its key counts as one
// replacement.
func hidesInValue(r aep.Redactor, was, is string) bool {
	explained, replaced := r.Explain(was)
	if explained != is {
		replaced = []aep.Replacement{{Text: was, With: is}}
	}
	return slices.ContainsFunc(replaced, hidesCode)
}

func isPlaceholder(r aep.Replacement) bool { return r.With != "~" }

func hidesCode(r aep.Replacement) bool {
	return isPlaceholder(r) && !phone().MatchString(r.Text) && (!plain().MatchString(r.Text) || strings.Contains(r.Text, ".."))
}
