package hooks

import (
	"cmp"
	"maps"
	"time"
)

// Patience is the timeout for hooks other than permission requests.
const Patience = 10 * time.Second

// events lists the hooks to install. Claude Code sends no SessionStart over HTTP, so its first hook of any kind starts the session.
func (a Agent) events() []string {
	turn := []string{"UserPromptSubmit", "PreToolUse", "PermissionRequest", "PostToolUse", "SubagentStart", "SubagentStop", "PostCompact", "Stop"}
	switch a {
	case GeminiCLI:
		return []string{"SessionStart", "BeforeAgent", "BeforeTool", "AfterTool", "Notification", "PreCompress", "AfterAgent", "SessionEnd"}
	case Codex:
		return append(turn, "SessionStart", "Interrupt", "SessionEnd")
	}
	return append(turn, "PermissionDenied", "PostToolUseFailure", "PostToolBatch", "Notification", "Elicitation", "ElicitationResult",
		"TaskCreated", "TaskCompleted", "StopFailure", "SessionEnd")
}

// Settings returns the agent's settings, as JSON values, with one handler for all hooks. limit is the timeout of a permission request.
func (a Agent) Settings(handler map[string]any, limit time.Duration) map[string]any {
	all := object{}
	for _, event := range a.events() {
		timeout, own := Patience, maps.Clone(handler)
		switch {
		case a.Asks(event, ""):
			timeout = cmp.Or(limit, a.Limit())
		case event == "SessionEnd" || event == "Interrupt": // the user waits for these hooks, and Codex allows at most 3 s
			timeout = 3 * time.Second
		}
		if own["timeout"] = int64(timeout / time.Second); a == GeminiCLI {
			own["timeout"] = timeout.Milliseconds()
		}
		group := object{"hooks": []object{own}}
		if event == "PreCompress" { // with the trigger auto, the hook fires before every model call, even if nothing is compressed
			group["matcher"] = "manual"
		}
		all[event] = []object{group}
	}
	return object{"hooks": all}
}
