package main

type calloutCmd struct {
	// Setting it up:
	Provision calloutProvisionCmd `cmd:"" help:"Make the account, keys and server settings that the service needs."`

	// Running it:
	Serve calloutServeCmd `cmd:"" help:"Answer the logins of servers by the rules of a logins file."`

	// Checking the servers:
	Verify calloutVerifyCmd `cmd:"" help:"Find on live servers what breaks logins, now or later."`

	// Checking the rules:
	Explain calloutExplainCmd `cmd:"" help:"Show what a token or certificate would get, or why it is refused."`
	Check   calloutCheckCmd   `cmd:"" help:"Audit and size every rule over generated tokens."`
}
