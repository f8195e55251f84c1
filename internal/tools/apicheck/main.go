// Command apicheck finds, in what apidiff reports of two versions of a module, the changes that break a program which was written
// against the older one. Such a program imports the packages outside internal/, and through them it holds values whose types are
// declared in internal packages: these types count, and the rest of internal/ does not.
//
// Usage: apidiff -m -allow-internal -incompatible OLD NEW | apicheck DIR
//
// DIR is the source of the older version. Exit codes: 0 nothing breaks, 1 could not run, 2 usage, 3 something breaks.
package main

import (
	"fmt"
	"io"
	"os"
)

func main() { os.Exit(run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) }

func run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	if len(args) != 1 {
		fmt.Fprintln(stderr, "usage: apidiff -m -allow-internal -incompatible OLD NEW | apicheck DIR")
		return 2
	}
	report, err := io.ReadAll(stdin)
	if err != nil {
		fmt.Fprintln(stderr, "apicheck:", err)
		return 1
	}
	src, err := parseTree(os.DirFS(args[0]))
	if err != nil {
		fmt.Fprintln(stderr, "apicheck:", err)
		return 1
	}
	api := src.api()
	if len(api.packages) == 0 {
		fmt.Fprintf(stderr, "apicheck: %s has no package that a program can import\n", args[0])
		return 1
	}
	breaks := api.breaks(string(report))
	for _, line := range breaks {
		fmt.Fprintln(stdout, line)
	}
	fmt.Fprintf(stdout, "%d packages and %d types of internal packages compared, %d incompatible changes\n",
		len(api.packages), len(api.types), len(breaks))
	if len(breaks) > 0 {
		return 3
	}
	return 0
}
