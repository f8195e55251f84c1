package logincmd

type CalloutCmd struct {
	Provision calloutProvisionCmd `cmd:"" next:"callout check,callout serve" help:"Make the account, keys and server settings that the service needs."`
	Serve     calloutServeCmd     `cmd:"" next:"callout verify,login list" help:"Run the auth callout service with the rules of a logins file."`
	Verify    calloutVerifyCmd    `cmd:"" next:"callout explain,login list" help:"Check running servers for problems that break logins, now or later."`
	Explain   calloutExplainCmd   `cmd:"" next:"callout check,callout serve" help:"Show what a token or certificate would get, or why it is refused."`
	Check     calloutCheckCmd     `cmd:"" next:"callout provision,callout explain" help:"Try every rule with generated tokens, and check the permissions and size of the result."`
}
