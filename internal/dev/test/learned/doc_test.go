// Package learned_test checks learn and apply together, on cases that are drawn from a seed.
//
// TestApplyAcceptsWhatLearnWrites draws a server configuration, a policy to start from, and the trace log of some clients. It runs learn on
// the log, and then apply on the configuration. It needs no server.
//
// TestTightening draws a user and its program, tightens the user and goes back. Servers that load the written files say what the user may
// do. For a long run of both:
//
//	go test -v -tags integration ./internal/dev/test/learned -cases 2000 -first-case 1
package learned_test
