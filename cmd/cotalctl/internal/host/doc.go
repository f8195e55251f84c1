// Package host runs evictor, plane and services in one process: for one space, or for all spaces of a directory. It also makes
// each of them obey the mark Away. See ADR 104.
package host
