package grantee

// StandInLetters lets a test turn masks off, by emptying it.
var StandInLetters = &standInLetters
