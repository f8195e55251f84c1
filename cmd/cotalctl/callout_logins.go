package main

import (
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

// loginsFlags name a logins file and its contract.
type loginsFlags struct {
	Logins   string `arg:"" help:"Logins file." placeholder:"FILE"`
	Contract string `help:"Contract: an embedded name, a policy file or a directory. Default: the logins file's." placeholder:"NAME|FILE|DIR"`
	Topology string `help:"Topology of the contract. Default: the space's, else the contract's." placeholder:"NAME"`
	Space    string `help:"Space that the logins are for. Default: the logins file's." placeholder:"NAME"`
	dirFlag
}

// load reads the files anew at each call.
func (f loginsFlags) load(*app) (*login.Rules, error) {
	return loader.Load(f.Logins, loader.Options{Contract: f.Contract, Topology: f.Topology, Space: f.Space, Dir: f.Dir})
}
