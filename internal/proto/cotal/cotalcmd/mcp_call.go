package cotalcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/overview"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// call fences an error too, because an endpoint may have written it.
func (s *mcpServer) call(c *toolCall, args callArgs) (string, error) {
	switch {
	case args.Endpoint == "" && args.Command+args.Target+args.ID == "" && args.Args == nil && !args.Cancel:
		return s.endpoints(c)
	case args.Cancel && (args.ID == "" || args.Command != ""):
		return "", errors.New("cancel needs the endpoint and the id of an earlier call, and no command")
	}
	command := s.callCommand(c, args)
	input, err := command.check(c.App)
	if err == nil {
		err = command.runOn(c.App, c.conn, nil, input)
	}
	if running := command.running; running != nil && c.Ctx.Err() != nil {
		s.abandon(running, args)
	} else if running != nil {
		return stillRunning(args.Endpoint, running) + fenceSome(progressIn(c.note.String())...), nil
	}
	if err != nil && strings.Contains(err.Error(), "no instance of") {
		return "The call has failed. If the name may be wrong, use this tool without an endpoint to list them." + fenceSome(errorText(err)), err
	} else if err != nil {
		return "The call has failed." + fenceSome(errorText(err)), err
	}
	return "The endpoint has answered." + fenceSome(app.ResultText(json.RawMessage(c.out.String()))), nil
}

// callCommand returns the command line that the arguments of the tool stand for.
func (s *mcpServer) callCommand(c *toolCall, args callArgs) *CallCmd {
	command := &CallCmd{clientFlags: s.agent.clientFlags, Endpoint: args.Endpoint, Command: args.Command, Target: args.Target,
		lasting: s.agent.app.Ctx}
	c.Given["target"] = args.Target != ""
	switch {
	case args.Command != "":
		var exact struct{ Args json.RawMessage } // args.Args has rounded large numbers
		_ = json.Unmarshal(c.arguments, &exact)  // the SDK has checked it
		command.Args, command.ID, c.Given["id"] = string(exact.Args), args.ID, args.ID != ""
	case args.Cancel:
		command.Cancel, c.Given["cancel"] = args.ID, true
	case args.ID != "":
		command.Follow, c.Given["follow"] = args.ID, true
	default:
		command.Output = "json"
	}
	return command
}

func stillRunning(endpoint string, s *cotal.Submission) string {
	text := fmt.Sprintf("The call is running, with the id %s. To wait for its result, use the tool call with the endpoint %s and this id, "+
		"and no command.", s.ID, endpoint)
	if s.GoalID != "" {
		text += " To stop it, add cancel: true."
	}
	return text
}

// progressIn returns the last few reports of progress among the notes of a call.
func progressIn(notes string) (lines []string) {
	const most = 5
	for line := range strings.Lines(notes) {
		if strings.HasPrefix(line, "cotalctl: progress: ") {
			lines = append(lines, strings.TrimSpace(strings.TrimPrefix(line, "cotalctl: ")))
		}
	}
	return lines[max(len(lines)-most, 0):]
}

// abandon cancels an action whose call the host has cancelled, because the model never learns its id. One that was only followed goes on, and
// so does every action when the server stops.
func (s *mcpServer) abandon(running *cotal.Submission, args callArgs) {
	if args.Command != "" && running.GoalID != "" && s.host.life.Err() == nil && s.agent.app.Ctx.Err() == nil {
		ctx, cancel := s.agent.bounded(s.agent.app)
		defer cancel()
		s.agent.warn(running.Cancel(ctx, ep.Graceful))
	}
}

// endpoints lists the endpoints that the principal may call.
func (s *mcpServer) endpoints(c *toolCall) (string, error) {
	ctx, cancel := s.agent.bounded(c.App)
	defer cancel()
	granted := map[string][]string{}
	err := overview.Each(ctx, c.conn, ep.Query{Of: ep.OfGrants}, func(_ string, acl ep.ACL) {
		for _, capability := range acl.Capabilities {
			commands := granted[capability.Endpoint]
			if capability.Whole {
				commands = append(commands, "all commands")
			}
			for _, command := range capability.Commands {
				commands = append(commands, command.Name)
			}
			granted[capability.Endpoint] = commands
		}
	})
	if err != nil {
		return "", err
	}
	var lines []string
	for _, name := range sorted.Keys(granted) {
		if name != ep.Delivery && len(granted[name]) > 0 {
			lines = append(lines, name+": "+strings.Join(sorted.Set(granted[name]), ", "))
		}
	}
	return fmt.Sprintf("Endpoints that you may call: %d. With one of them and no command, this tool shows the schemas.", len(lines)) +
		fenceSome(lines...), nil
}
