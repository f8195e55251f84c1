// Package growth tests that the work of the commands grows no faster than their input. It has only tests.
//
// The test builds the command with coverage counters, which count how often each block of our code runs, and runs it on a policy and on
// one four times as large. A block that then runs more than nine times as often is in a quadratic loop, and the test prints its position.
// The counters miss loops in libraries, such as slices.Contains; the test finds those only if they allocate.
package growth
