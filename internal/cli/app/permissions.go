package app

import (
	"fmt"
	"io"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
)

// PrintSet prints a compiled permission set.
func PrintSet(w io.Writer, d *compile.Document) {
	fmt.Fprintf(w, "%s of %s, space %s, account %s (%s): jwt %d bytes, connect %d bytes\n", d.Profile, d.Contract, d.Space, d.Account, d.Topology,
		d.JWTBytes, d.ConnectBytes)
	PrintLists(w, d.Pub, d.Sub)
}

// PrintLists prints the entries of a permission set, each with its rows.
func PrintLists(w io.Writer, pub, sub compile.List) {
	for _, dir := range []struct {
		name string
		list compile.List
	}{{"pub", pub}, {"sub", sub}} {
		fmt.Fprintf(w, "\n%s: %s\n", dir.name, dir.list.Mode)
		printEntries(w, "allow", dir.list.Allow)
		printEntries(w, "deny", dir.list.Deny)
	}
}

func printEntries(w io.Writer, verb string, entries []compile.Entry) {
	for _, e := range entries {
		fmt.Fprintf(w, "  %-5s %s  [%s]\n", verb, e, strings.Join(e.Rows, " "))
	}
}
