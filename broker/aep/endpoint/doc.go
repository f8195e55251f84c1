// Package endpoint serves the HTTP bindings of AEP-0003: POST (post.go), server-sent events (stream.go) and the discovery document. Section
// numbers refer to AEP-0003. The package stores no events itself, and refuses commands, which need a WebSocket.
package endpoint
