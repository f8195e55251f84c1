// Package host runs evictor, plane and services in one process: for one space (space.go), or for all spaces of a directory (host.go). It
// stops them while their space is marked Away (away.go). See ADR 104.
package host
