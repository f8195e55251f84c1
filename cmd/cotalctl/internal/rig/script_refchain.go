//go:build integration

package rig

import (
	"fmt"
	"os"
	"strconv"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/broker/cbqs/refchain"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// serveRefchain is a command of scripts for a reference chain with one provider and no broker:
//
//	refchain start    serve it until the script ends, and name it in cbqs.json and $CHAIN
//	refchain BLOCKS   add empty blocks
//	refchain stop
func serveRefchain(ts *testscript.TestScript, _ bool, args []string) {
	file := ts.MkAbs("chain.json")
	running, _ := RunningJobs.Load(file)
	switch args[0] {
	case "start":
		server, err := refchain.Serve(refchain.Config{File: file})
		ts.Check(err)
		RunningJobs.Store(file, server)
		ts.Defer(server.Close)
		ts.Check(server.Provide(cbqs.Address{0xb2}, cbqs.Key{1}, "wss://127.0.0.1:1/ws"))
		ts.Setenv("CHAIN", server.URL)
		ts.Check(os.WriteFile(ts.MkAbs("cbqs.json"), fmt.Appendf(nil, "\uFEFF{\"chain\": %q}\r\n", server.URL), 0o600))
	case "stop":
		running.(*refchain.Server).Close()
	default:
		blocks, err := strconv.ParseUint(args[0], 10, 64)
		ts.Check(err)
		running.(*refchain.Server).Advance(blocks)
	}
}
