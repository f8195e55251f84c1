// Command counted is cotalctl for the test in internal/dev/test/growth. It writes how many bytes it allocated to the file $ALLOCATED.
package main

import (
	"fmt"
	"os"
	"runtime"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
)

func main() {
	code := root.Run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	if err := os.WriteFile(os.Getenv("ALLOCATED"), fmt.Append(nil, memory.TotalAlloc), 0o600); err != nil {
		panic(err)
	}
	os.Exit(code)
}
