package main

type calloutCmd struct {
	// Setting it up:

	// Running it:

	// Checking the servers:

	// Checking the rules:
	Explain calloutExplainCmd `cmd:"" help:"Show what a token or certificate would get, or why it is refused."`
	Check   calloutCheckCmd   `cmd:"" help:"Audit and size every rule over generated tokens."`
}
