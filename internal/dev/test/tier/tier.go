//go:build !long

// Package tier tells a test how much to do. Which tests run at all is decided by the build tag of their file.
package tier

// Long is false without the build tag long: a test then tries a sample.
const Long = false
