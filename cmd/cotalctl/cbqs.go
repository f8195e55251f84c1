package main

type cbqsCmd struct {
	// One command a line, in the order in which a newcomer needs them.
}
