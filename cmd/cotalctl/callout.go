package main

type calloutCmd struct {
	Provision calloutProvisionCmd `cmd:"" help:"Make the account, keys and server settings that the service needs."`
	Serve     calloutServeCmd     `cmd:"" help:"Answer the logins of servers by the rules of a logins file."`
	Verify    calloutVerifyCmd    `cmd:"" help:"Find on live servers what breaks logins, now or later."`
	Explain   calloutExplainCmd   `cmd:"" help:"Show what a token or certificate would get, or why it is refused."`
	Check     calloutCheckCmd     `cmd:"" help:"Audit and size every rule over generated tokens."`
}
