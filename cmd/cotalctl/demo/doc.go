// Package demo plays the interop scenario of Cotal (§12) with real clients on minted credentials, and beside each step the attempt that
// the broker must refuse. A second scenario does the same for logins through the auth callout.
package demo
