// Package record reads what a directory records about a space: its space.yaml, and the contract or policy that this file names. The
// struct of space.yaml is [keydir.SpaceInfo]. A stored version is the directory's copy of a contract that the space was provisioned with.
//
// Start in record.go. [Choice] decides which contract a command uses, and [Loaded] is a space with that contract. Read-only commands
// need no more than these two types.
//
// A space may have a callout (a NATS auth callout service) and a plane (a service that issues and revokes the credentials of principals and
// endpoints). A principal is an agent or a person. An endpoint is a service that principals call, and an instance is one process of it.
//
// The package must not lock the directory or connect to a server. Only [Copy.Rewrite] writes, and its caller must hold the lock.
package record
