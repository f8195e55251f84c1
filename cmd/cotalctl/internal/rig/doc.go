// Package rig has what the tests of whole commands share. Only tests import it, and their TestMain calls [Main].
//
// Start in command.go, which runs a command in the test's process, or in plane_shell.go, which runs command lines as processes.
// deployment.go has the targets of apply with their servers. script.go and script_live.go list the commands of the test scripts.
package rig
