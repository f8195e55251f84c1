package hooks

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// hook is the body of a hook, of any agent.
type hook struct {
	Event      string `json:"hook_event_name"`
	Session    string `json:"session_id"`
	Transcript text   `json:"transcript_path"`
	Cwd        text   `json:"cwd"`
	Model      text   `json:"model"`
	Title      text   `json:"session_title"`
	Turn       text   `json:"turn_id"`
	PromptID   text   `json:"prompt_id"`
	Subagent   text   `json:"agent_id"`
	AgentType  text   `json:"agent_type"`

	Tool        string         `json:"tool_name"`
	CallID      text           `json:"tool_use_id"`
	Input       jsontext.Value `json:"tool_input"`
	Response    jsontext.Value `json:"tool_response"`
	Duration    jsontext.Value `json:"duration_ms"`
	Error       text           `json:"error"`
	ErrorDetail text           `json:"error_details"`

	Prompt       text           `json:"prompt"`
	Reply        text           `json:"last_assistant_message"`
	GeminiReply  text           `json:"prompt_response"`
	Reason       text           `json:"reason"`
	Trigger      text           `json:"trigger"`
	Message      text           `json:"message"`
	Notification text           `json:"notification_type"`
	TaskID       text           `json:"task_id"`
	Task         text           `json:"task_subject"`
	Server       text           `json:"mcp_server_name"`
	Schema       jsontext.Value `json:"requested_schema"`
	Action       text           `json:"action"`

	agent     Agent
	closedOne bool   // the hook has closed its request; if record runs again, it must not close an identical one
	input     object // Input, if it is an object
}

// text is a descriptive string in a hook. Agents change the JSON types of such members between versions, so any other type is treated as
// absent.
type text string

func (t *text) UnmarshalJSON(value []byte) error {
	if value[0] != '"' {
		return nil
	}
	return json.Unmarshal(value, (*string)(t), jsontext.AllowInvalidUTF8(true))
}

// parseHook parses a hook's body. It refuses duplicate keys, because the agent and the approver might read different values.
func parseHook(agent Agent, body []byte) (*hook, error) {
	h := &hook{agent: agent}
	// Allow invalid UTF-8: JavaScript agents truncate tool output in the middle of surrogate pairs.
	if err := json.Unmarshal(body, h, jsontext.AllowInvalidUTF8(true)); err != nil {
		return nil, errors.New("the body must be the JSON object of a hook, without duplicate keys")
	}
	if h.Event == "" || h.Session == "" {
		return nil, errors.New("the hook lacks hook_event_name or session_id")
	}
	if h.asks() && (h.Tool == "" || len(h.Input) == 0 || h.Input.Kind() == 'n') {
		return nil, errors.New("the permission request lacks tool_name or tool_input")
	}
	_ = json.Unmarshal(h.Input, &h.input, jsontext.AllowInvalidUTF8(true)) // an MCP tool's input need not be an object
	return h, nil
}

func (h *hook) asks() bool { return h.agent.Asks(h.Event, h.Tool) }

// eventName returns the hook's event name, translated to Claude Code's vocabulary.
func (h *hook) eventName() string {
	if h.agent != GeminiCLI {
		return h.Event
	}
	return cmp.Or(map[string]string{
		"BeforeAgent": "UserPromptSubmit", "AfterAgent": "Stop", "BeforeTool": "PreToolUse", "AfterTool": "PostToolUse",
		"PreCompress": "PostCompact", "PermissionRequest": "unknown",
	}[h.Event], h.Event)
}

// command returns the command of a shell tool.
func (h *hook) command() (string, bool) {
	command, ok := h.input["command"].(string)
	return command, ok && command != "" && (h.Tool == "Bash" || h.Tool == "run_shell_command")
}

func (h *hook) run() string      { return identifier(cmp.Or(h.Turn, h.PromptID)) }
func (h *hook) subagent() string { return identifier(h.Subagent) }
func (h *hook) tool() string     { return cmp.Or(identifier(h.Tool), "unknown") }

// call returns a hash of the tool call that is equal in all its hooks. It is needed because a permission request carries no call id.
func (h *hook) call() string {
	what := digest(h.Input)
	if command, ok := h.command(); ok { // hash only the command, because Codex adds a description to the request but not to the other hooks
		what = command
	}
	return hash(h.subagent(), h.Tool, what)
}

// digest is the value of a *_digest field, or "" if there is no content.
func digest(content jsontext.Value) string {
	sum, err := aep.Digest(content)
	if err != nil && content.Format(jsontext.AllowInvalidUTF8(true), jsontext.PreserveRawStrings(false)) == nil {
		sum, _ = aep.Digest(content)
	}
	return sum
}

func hash(parts ...string) string {
	h := sha256.New()
	for _, part := range parts {
		fmt.Fprintf(h, "%d:%s", len(part), part)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

func identifier[T ~string](name T) string { return aep.Identifier(string(name)) }
