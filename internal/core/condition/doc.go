// Package condition owns the lasting conditions of a deployment, such as an unfinished restore, and the one table that says what each kind
// of command does in each condition (docs/reference/conditions.md).
//
// Start in table.go. [Read] finds the conditions from the directory and from what the caller knows about the servers.
//
// The package only reads. It must not lock or write a file, open a NATS connection, or end a condition.
package condition
