// Package demo plays the interop scenario of Cotal (§12) with real clients on minted credentials, and beside each step the attempt that
// the broker must refuse. Further scenarios do the same for the auth callout, the authority plane and AEP.
package demo
