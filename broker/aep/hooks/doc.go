// Package hooks receives the hooks of coding agents, and is their adapter (AEP-0003 §9) and their control target (AEP-0004).
//
// The log is the only state of a session. An instance reads what the session has stored, and appends only if nothing came since,
// so the hooks of one session may reach any instance. The instance at which a permission request waits is its holder.
// Any instance can close a request, but only the holder can allow it, and only by an answer that it has stored itself.
package hooks
