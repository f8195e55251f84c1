package endpoint

import "github.com/cotalctl/cotalctl/wire/aep"

// Capabilities is what the endpoint declares in the discovery document (§3.4) and in the hello of a socket (§4).
// buffer is how many positions of each session are replayed.
func Capabilities(buffer int) map[string]any {
	return map[string]any{
		"filters":      []string{"attr-match"},
		"replay":       map[string]any{"buffer": buffer, "all": true},
		"capture":      []string{"none", "metadata", "redacted", "full"},
		"control":      map[string]any{"accepts": []string{}}, // the endpoint routes commands, but executes none
		"roster":       struct{}{},
		"experimental": map[string]any{"cotalctl.cursor": struct{}{}},
	}
}

func discovery(buffer int) map[string]any {
	return map[string]any{
		"aep":          []string{aep.Version},
		"role":         "collector",
		"endpoints":    map[string]string{"events": "/events", "stream": "/stream", "socket": "/socket"},
		"capabilities": Capabilities(buffer),
	}
}
