// Package embedded owns the nats-server that runs in this process on a space directory, with the same configuration as a stock server. It
// refuses stores that are damaged or that another broker uses. It must not sign JWTs or delete stored messages. Start in embedded.go.
package embedded
