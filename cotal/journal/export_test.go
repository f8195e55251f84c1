//go:build integration

package journal

// StartAs starts a run under a chosen id, which no caller can.
var StartAs = (*Records).start
