// Package cotal is the client of a Cotal space, for authors of agents and endpoints. All that it needs is a credential file,
// which says where the broker is, which space and principal it is for, and what it may do.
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
