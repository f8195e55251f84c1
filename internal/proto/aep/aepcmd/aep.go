// Package aepcmd is cotalctl aep. Each subcommand is in the file of its name.
package aepcmd

type AEPCmd struct {
	Serve  AEPServeCmd  `cmd:"" next:"aep hook,aep emit,aep tail" help:"Receive and serve events over HTTP, SSE and WebSocket, with the page that answers prompts."`
	Login  aepLoginCmd  `cmd:"" help:"Add, remove or list the tokens of a logins file."`
	Hook   aepHookCmd   `cmd:"" next:"aep tail" help:"Pass the hook of a coding agent to an endpoint, or print the agent's settings."`
	Emit   aepEmitCmd   `cmd:"" next:"aep tail" help:"Send an event, or the events of JSONL files, to an endpoint."`
	Tail   aepTailCmd   `cmd:"" next:"aep replay" help:"Print events as they come."`
	Replay aepReplayCmd `cmd:"" next:"aep check,aep emit" help:"Write the events of sessions as JSONL."`
	Check  aepCheckCmd  `cmd:"" next:"aep emit" help:"Check the events of JSONL files against the protocol."`
	Demo   aepDemoCmd   `cmd:"" next:"aep serve" help:"Run a demonstration in a temporary folder."`
}
