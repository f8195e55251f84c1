package main

type aepCmd struct {
	Serve  aepServeCmd  `cmd:"" help:"Take and serve events over HTTP, SSE and WebSocket, with the page that answers prompts."`
	Login  aepLoginCmd  `cmd:"" help:"Add, remove or list the tokens of a logins file."`
	Hook   aepHookCmd   `cmd:"" help:"Pass the hook of a coding agent to an endpoint, or print the agent's settings."`
	Emit   aepEmitCmd   `cmd:"" help:"Send an event, or the events of JSONL files, to an endpoint."`
	Tail   aepTailCmd   `cmd:"" help:"Print events as they come."`
	Replay aepReplayCmd `cmd:"" help:"Write the events of sessions as JSONL."`
	Check  aepCheckCmd  `cmd:"" help:"Check the events of JSONL files against the protocol."`
	Demo   aepDemoCmd   `cmd:"" help:"Show it all at work, in a temporary folder."`
}
