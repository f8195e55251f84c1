// Package socket is the WebSocket binding of AEP-0003: hello, events in, multiplexed subscriptions out, the roster, and the
// commands of AEP-0004.
//
// A connection's messages are handled in the order of their arrival, so a pong shows that every event before the ping is stored
// or refused. Nothing is dropped for a slow reader: its subscriptions wait, and read on from the stream.
// Start in socket.go; frames.go dispatches each message.
package socket
