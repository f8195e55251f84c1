package main

type calloutCmd struct {
	// Setting it up:

	// Running it:

	// Checking the servers:
	Verify calloutVerifyCmd `cmd:"" help:"Find on live servers what breaks logins, now or later."`

	// Checking the rules:
}
