package main

type cbqsCmd struct {
	// One command a line, in the order in which a newcomer needs them.
	Append   cbqsAppendCmd   `cmd:"" help:"Store records in a stream, and print their sequences."`
	Consume  cbqsConsumeCmd  `cmd:"" help:"Print the records of a stream, or work on those of a group."`
	Verify   cbqsVerifyCmd   `cmd:"" help:"Check a stream's receipts and records, and say who is to blame for a fault."`
	Lane     cbqsLaneCmd     `cmd:"" help:"Create, close or list the lanes of a stream."`
	Group    cbqsGroupCmd    `cmd:"" help:"Create, show, change or delete a consumer group."`
	Settings cbqsSettingsCmd `cmd:"" help:"Show or change how much a stream keeps, and its rates."`
}
