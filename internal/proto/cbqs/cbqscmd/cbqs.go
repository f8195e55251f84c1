// Package cbqscmd is cotalctl cbqs. Each subcommand is in the file of its name.
package cbqscmd

type CBQSCmd struct {
	// The help lists the commands in this order, which is the order in which a new user needs them.
	Serve    cbqsServeCmd    `cmd:"" next:"cbqs stream create" help:"Run a provider's broker, or a complete local setup for trying CBQS."`
	Stream   cbqsStreamCmd   `cmd:"" help:"Create, show, fund or close a stream, or revoke its grants."`
	Grant    cbqsGrantCmd    `cmd:"" help:"Sign a grant for a stream, or say what one allows."`
	Append   cbqsAppendCmd   `cmd:"" next:"cbqs consume,cbqs verify" help:"Store records in a stream, and print their sequences."`
	Consume  cbqsConsumeCmd  `cmd:"" next:"cbqs verify,cbqs group create" help:"Print the records of a stream, or work on those of a group."`
	Verify   cbqsVerifyCmd   `cmd:"" next:"cbqs consume" help:"Check a stream's receipts and records, and report who caused a fault."`
	Lane     cbqsLaneCmd     `cmd:"" help:"Create, close or list the lanes of a stream."`
	Group    cbqsGroupCmd    `cmd:"" help:"Create, show, change or delete a consumer group."`
	Settings cbqsSettingsCmd `cmd:"" help:"Show or change how much a stream keeps, and its rates."`
	Creds    cbqsCredsCmd    `cmd:"" next:"cbqs grant show,cbqs consume" help:"Turn a grant into a NATS credential, for clients that speak plain NATS."`
	Key      cbqsKeyCmd      `cmd:"" help:"Make a private key, or print its public key."`
	Demo     cbqsDemoCmd     `cmd:"" next:"cbqs serve" help:"Run a demonstration in a temporary folder."`
}
