package aepcmd

import (
	"encoding/json"
	"errors"
	"fmt"

	aepclient "github.com/cotalctl/cotalctl/broker/aep/client"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// aepSelectFlags select the source and the events of tail and replay.
type aepSelectFlags struct {
	aepClientFlags
	File     []string     `help:"Read JSONL in place of an endpoint; repeatable; - is standard input." placeholder:"FILE" sep:"none"`
	Type     []string     `help:"Only these types, or patterns such as 'attention.*'." placeholder:"TYPE"`
	Agent    []string     `help:"Only this agent; repeatable." placeholder:"NAME" sep:"none"`
	Session  []string     `help:"Only this session; repeatable." placeholder:"ID" sep:"none"`
	Severity aep.Severity `help:"Only this severity and above." placeholder:"LEVEL"`
	Filter   string       `help:"Only what this attr-match filter matches." placeholder:"JSON"`
	Capture  aep.Capture  `help:"Reduce events to this capture level: none, metadata, redacted or full. Default: all that the login may see." placeholder:"LEVEL"`
	From     []string     `help:"Replay a session after this position; repeatable." placeholder:"SESSION:EPOCH:SEQ" sep:"none"`
}

func (f aepSelectFlags) request(a *app.App) (request aepclient.Request, err error) {
	if len(f.File) > 0 && (a.Given["url"] || a.Given["token-file"]) {
		return request, exit.Usage(errors.New("--file cannot be used with an endpoint"), "")
	}
	if request.Filter, err = f.filter(a); err != nil {
		return request, exit.Usage(fmt.Errorf("filter: %w", err), `a filter looks like {"type": "attention.*", "run": "r1"}`)
	}
	if a.Given["capture"] {
		request.Ceiling = &f.Capture
	}
	for _, text := range f.From {
		position, err := aep.ParsePosition(text)
		if err != nil {
			return request, exit.Usage(fmt.Errorf("--from: %w", err), "a position looks like s1:0:187")
		}
		request.From = append(request.From, position)
	}
	return request, nil
}

// filter joins --filter and the flags for single attributes.
func (f aepSelectFlags) filter(a *app.App) (string, error) {
	members := map[string]json.RawMessage{}
	if a.Given["filter"] {
		if _, err := aep.ParseFilter([]byte(f.Filter)); err != nil {
			return "", err
		}
		_ = json.Unmarshal([]byte(f.Filter), &members) // ParseFilter has accepted it as an object
	}
	for _, flag := range []struct {
		name  string
		given bool
		value any
	}{
		{"type", len(f.Type) > 0, f.Type}, {"agent", len(f.Agent) > 0, f.Agent}, {"session", len(f.Session) > 0, f.Session},
		{"severity", a.Given["severity"], map[string]aep.Severity{"gte": f.Severity}},
	} {
		if flag.given && members[flag.name] != nil {
			return "", fmt.Errorf("%s is given both in --filter and by --%[1]s; use only one", flag.name)
		} else if flag.given {
			members[flag.name], _ = json.Marshal(flag.value) // strings always marshal
		}
	}
	text, _ := json.Marshal(members)
	_, err := aep.ParseFilter(text)
	return string(text), err
}

// read calls each once for every event of the request. It reports whether events are known to be missing.
func (f aepSelectFlags) read(a *app.App, request aepclient.Request, each func(*aep.Event) error) (missing bool, err error) {
	if len(f.File) > 0 {
		return readAEPFiles(a, f.File, request, each)
	}
	f.localToken = "admin.token"
	client, err := f.client(a)
	if err != nil {
		return false, err
	}
	for item, err := range client.Stream(a.Ctx, request) {
		if err != nil {
			return missing, aepClientError(err)
		}
		if p := item.Exhausted; p != nil {
			missing = true
			printNote(a, fmt.Errorf("replay-exhausted: the endpoint replays session %s only from %d:%d", p.Session, p.Epoch, p.Seq))
		} else if err := each(item.Event); err != nil {
			return missing, err
		}
	}
	return missing, nil
}

func readAEPFiles(a *app.App, files []string, request aepclient.Request, each func(*aep.Event) error) (missing bool, err error) {
	selection, err := aepclient.Select(request)
	if err != nil {
		return false, err
	}
	err = eachAEPLine(a, files, func(line aepLine) error {
		if line.err != nil {
			missing = missing || !errors.Is(line.err, aep.ErrVersion) // readers must skip unknown versions (AEP-0003 §3.1 item 3)
			printNote(a, fmt.Errorf("%s: %w", line.place(), line.err))
		} else if event := selection.Take(line.event); event != nil {
			return each(event)
		}
		return nil
	})
	return missing, err
}
