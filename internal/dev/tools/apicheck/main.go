// Command apicheck finds the changes of a module that break a program which was written against an older version. Such a program imports
// the packages outside internal/, and through them it holds values whose types are declared in internal packages. These types count, in
// whichever package they are now. The rest of internal/ does not. apidiff judges each change. It also fails if a further
// internal type has become reachable, or if the core packages mention one for which they have no alias.
//
// Usage: apicheck NEW OLD...
//
// Each argument is a folder with the source of one version. Exit codes: 0 nothing breaks, 1 could not run, 2 usage, 3 something breaks or is newly reachable.
package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

func run(dirs []string, stdout, stderr io.Writer) int {
	if len(dirs) < 2 {
		fmt.Fprintln(stderr, "usage: apicheck NEW OLD...")
		return 2
	}
	versions := make([]api, len(dirs))
	for i, dir := range dirs {
		var err error
		if versions[i], err = load(dir); err != nil {
			fmt.Fprintln(stderr, "apicheck:", err)
			return 1
		}
	}
	code := 0
	for i, old := range versions[1:] {
		breaks, internalTypes := compare(old, versions[0])
		for _, line := range breaks {
			fmt.Fprintln(stdout, line)
			code = 3
		}
		fmt.Fprintf(stdout, "against %s: %d packages and %d types of internal packages compared, %d incompatible changes\n",
			filepath.Base(dirs[i+1]), len(old), internalTypes, len(breaks))
	}
	for _, line := range append(unpromised(versions[0], versions[1:]), unnamed(versions[0])...) {
		fmt.Fprintln(stdout, line)
		code = 3
	}
	return code
}
