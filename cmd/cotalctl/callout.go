package main

type calloutCmd struct {
	// Setting it up:

	// Running it:

	// Checking the servers:

	// Checking the rules:
}
