// Package demo runs the scenarios of the demo commands with real clients. Each step also makes an attempt that must be refused. demo.go
// records and prints the attempts. The scenarios are in files by prefix: cotal (the interop scenario of §12), login, plane, aep and cbqs.
package demo
