package servererr

import (
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// elsewhere lists the fragments that are not literal in nats-server's source.
var elsewhere = []string{
	// The package natsconf words these itself.
	"is a string, not", "is a number, not", "is a fraction, not", "is a date, not", "is true or false, not", "is a block, not",
	"is a list, not", "has the wrong type", "a value cannot be parsed", "the server panics:", "two listeners have the port",
	"cannot listen on '", "detected both a stream and a service",
	// Go's runtime and standard library print these, or their end.
	"interface conversion: interface {} is", ": time: invalid duration", ": time: missing unit in duration", ": time: unknown unit",
	"flag provided but not defined: -", "error parsing certificate: x509",
	"nats-server: open", ".conf', open", "max_file_store strconv.", "max_mem_store strconv.", "max_buffered_size strconv.",
	"max_outstanding_catchup strconv.",
	// The server fills a name into the middle of these.
	"error parsing leafnode url", "error parsing route url", "error parsing gateway url", "error parsing allowed origins: unsupported",
	"duplicate route entry detected", "duplicate gateway entry detected", "duplicate leafnode entry detected",
	"route handshake error", "gateway handshake error", "leafnode handshake error",
	"allowed connection types: unsupported", "error parsing accounts: unsupported",
	"error connecting to explicit gateway", "error connecting to implicit gateway",
	"nats-server: unrecognized command", "nats-server processes running", "multiple nats-server processes running",
	`rejecting connection, cluster name "_" is reserved`, `could not fetch <"/accounts/">`,
	"nats-server: unknown signal", "nats-server: invalid pid",
}

// serverLiterals returns the string literals of the linked nats-server in lower case, each after a NUL. The verb %q is given its quotes.
func serverLiterals(t *testing.T) string {
	t.Helper()
	dir := must.Get(binaries.Go("list", "-m", "-f", "{{.Dir}}", "github.com/nats-io/nats-server/v2").Output())
	var all strings.Builder
	for _, pattern := range []string{"conf/*.go", "logger/*.go", "server/*.go", "server/cert*/*.go"} {
		for _, name := range must.Get(filepath.Glob(filepath.Join(strings.TrimSpace(string(dir)), pattern))) {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			var s scanner.Scanner
			source := must.Get(os.ReadFile(name))
			s.Init(token.NewFileSet().AddFile(name, -1, len(source)), source, nil, 0)
			for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
				if kind == token.STRING {
					all.WriteString("\x00" + must.Get(strconv.Unquote(text)))
				}
			}
		}
	}
	return strings.ReplaceAll(strings.ToLower(all.String()), "%q", `"%q"`)
}

// occurs reports whether a fragment is part of a literal, or runs from one literal into the start of an error that it wraps.
func occurs(literals, fragment string) bool {
	if strings.Contains(literals, fragment) {
		return true
	}
	for i, c := range fragment {
		if c == ' ' && strings.Contains(literals, fragment[:i+1]+"%") && strings.Contains(literals, "\x00"+fragment[i+1:]) {
			return true
		}
	}
	return false
}

func TestFragmentsOccurInTheServer(t *testing.T) {
	literals, seen := serverLiterals(t), map[string]bool{}
	for _, row := range All() {
		if len(row.Text) == 0 || row.Cause == "" || row.Mend == "" || !slices.Contains([]string{"start", "login", "deny", "other"}, row.Kind) {
			t.Errorf("the row %q needs a text, a known kind, a cause and a mend", row.Text)
		}
		for _, fragment := range row.Text {
			if seen[fragment] {
				t.Errorf("%q is listed twice", fragment)
			}
			seen[fragment] = true
			if found, excused := occurs(literals, fragment), slices.Contains(elsewhere, fragment); found == excused {
				t.Errorf("%q: in the server's source: %v; in the list of exceptions: %v; want exactly one", fragment, found, excused)
			}
		}
	}
	for _, fragment := range elsewhere {
		if !seen[fragment] {
			t.Errorf("no row has the exception %q", fragment)
		}
	}
	t.Logf("%d rows, %d fragments", len(All()), len(seen))
}

// The lines are those of a real server, or the reasons as natsconf words them.
func TestTheRightRowWins(t *testing.T) {
	for _, c := range []struct{ line, want string }{
		{`variable reference for 'P' on line 3 could not be parsed: Parse error on line 1: 'All ISO8601 dates must be in full Zulu form.'`,
			`NAME='"..."'`},
		{`variable reference for 'P' on line 2 could not be parsed: variable reference for 'abc' on line 1 can not be found`, `NAME='"..."'`},
		{`variable reference for 'P' on line 2 can not be found`, "Set the variable"},
		{`Parse error on line 2: 'All ISO8601 dates must be in full Zulu form.'`, "double quotes around the value"},
		{`error parsing include file '/etc/a.conf', open etc/a.conf: no such file or directory`, "relative to the including file, and"},
		{`a.conf:2:1: Error adding service import "x.y": service import not authorized`, "Add the export"},
		{`Can't start JetStream: storage directory is not a directory`, "Set store_dir"},
		{`Failed to reload server configuration: config reload not supported for ServerName: old=a, new=b`, "Restart"},
		{`unable to connect: lookup sessions stream for account "A": JetStream not enabled for account (10039)`, "jetstream: enabled"},
		{"port is a string, not a number", "Write text with double quotes"},
		{"a value in jetstream has the wrong type", "Write text with double quotes"},
		{"accounts: an import forms a cycle", "Narrow the subjects"},
		{"Can not have a token and a users array", "users list"},
		{"resolver: CACHE does not accept interval, allow_delete or hard_delete", "change the type"},
		{"could not start resolver: no operator key found", "Set operator"},
		{"can't specify both HTTP and HTTPS ports", "http_port"},
		{"two listeners have the port '4222': address already in use", "a port each"},
		{"error parsing leafnode url", "percent-encode"},
		{"duplicate remote", "Remove one"},
	} {
		if row, matched := In(c.line); row == nil || !strings.Contains(row.Mend, c.want) {
			t.Errorf("%s: matched %q, want a row whose mend has %q", c.line, matched, c.want)
		}
	}
}
