// Package endpoint serves the HTTP bindings of AEP-0003: POST, server-sent events and the discovery document.
// Sections are those of that text. It keeps no events of its own, and takes no commands: they need a socket.
package endpoint
