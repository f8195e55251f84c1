// Package servicehandle gives a long-running service, such as the plane, its access to a space: it signs credentials, connects to the
// servers, runs the doctor and revokes users. The handle's type is [Resident].
//
// The plane is the service that issues and revokes the credentials of a space's principals (agents and people). Its ledger lists them.
//
// The package must not keep the directory locked between two calls, because commands run while the service runs.
package servicehandle
