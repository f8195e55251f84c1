package main

type planeCmd struct {
	Evictor planeEvictorCmd `cmd:"" help:"Find and drop connections for the plane, with the two system credentials."`
}
