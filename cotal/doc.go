// Package cotal is the client of a Cotal space, for authors of agents and endpoints. All that it needs is a credential file,
// which says where the broker is, which space and principal it is for, and what it may do.
//
// Most programs need only this package, and wire/ep for the codes and definitions of calls. Open a package below it for these tasks:
//
//   - To send and receive the frames of a session that [Endpoint.Session] has opened, use cotal/session.
//   - To store the steps of a workflow run, use cotal/journal.
//   - To let a program in another language answer an endpoint's commands, use cotal/program.
//   - To read or write a credential file yourself, use cotal/creds.
//
// Most readers can skip the other packages, because this client calls them for you:
//
//   - cotal/rail carries calls over a NATS connection.
//   - cotal/exchange is the client of the authority plane.
//   - cotal/store reads and writes the streams and buckets of a space.
//   - cotal/backlog reads channel history and the contents of durables.
//
// Package cotal/bench has only benchmarks.
//
// # Calls
//
//	c, err := cotal.Connect("", cotal.CredentialsFile("alice.creds"))
//	dice, err := c.Endpoint(ctx, "com.acme.dice")
//	err = dice.Call(ctx, "roll", map[string]int{"sides": 6}, &out)
//
// A refusal or a failed call is an [*Error], which has a code and says whether the command has run.
//
// A call starts in call.go, crosses package rail, and reaches its handler through dispatch.go. A submission starts in submit.go,
// and is run by intake.go and run.go. Messages leave through send.go and arrive through receiver.go.
package cotal
