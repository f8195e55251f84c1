package main

type planeCmd struct {
	Serve   planeServeCmd   `cmd:"" help:"Run the authority plane of a space: its ledger, its exchange and a callout."`
	Evictor planeEvictorCmd `cmd:"" help:"Find and drop connections for the plane, with the two system credentials."`
}
