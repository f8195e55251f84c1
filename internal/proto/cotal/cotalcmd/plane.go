package cotalcmd

type PlaneCmd struct {
	Serve   planeServeCmd   `cmd:"" next:"services serve,principal activate" help:"Run the authority plane of a space: its ledger, its exchange and a callout."`
	Enable  planeEnableCmd  `cmd:"" next:"plane serve,up" help:"Opt spaces in to a plane, so that plane serve --all serves them."`
	Evictor planeEvictorCmd `cmd:"" next:"plane serve" help:"Find and drop connections for the plane, with the two system credentials."`
}
