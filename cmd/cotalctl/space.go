package main

// spaceCmd groups what is done to a whole space.
type spaceCmd struct {
}
