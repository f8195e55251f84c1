// Package system_test runs the built command on Linux, macOS and Windows, in folders with spaces in their names. It needs git, but no shell.
//
//	go test -tags system ./internal/dev/test/system
//	make wine    # the tests run on Linux, and start the Windows program
package system_test
