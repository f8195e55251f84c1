// Package hooks receives the hooks of coding agents, and is their adapter (AEP-0003 §9) and their control target (AEP-0004). Start in
// serve.go; events.go maps hooks to events.
//
// A session's only state is the log. An instance reads the session and appends only if nothing was added since, so any instance can serve
// any hook. The instance where a permission request waits is its holder. Any instance can close a request, but only the holder can allow
// it, by storing the answer itself.
package hooks
