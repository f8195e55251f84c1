package main

import (
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"reflect"
	"time"

	"github.com/alecthomas/kong"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/connect"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/internal/space"
)

// textAsGiven takes a text of the command line byte for byte. The mapper that kong has sends it through JSON, which replaces what is not
// UTF-8: a file with such a name was not found.
func textAsGiven(ctx *kong.DecodeContext, target reflect.Value) error {
	t, err := ctx.Scan.PopValue("string")
	if err == nil {
		target.SetString(fmt.Sprint(t.Value))
	}
	return err
}

// pathAsGiven is textAsGiven for a path, which becomes absolute.
func pathAsGiven(ctx *kong.DecodeContext, target reflect.Value) error {
	t, err := ctx.Scan.PopValue("file")
	switch path := fmt.Sprint(t.Value); {
	case err != nil:
		return err
	case path == "" && ctx.Value.HasDefault: // given as nothing
	case path == source.StdinPath:
		target.SetString(path)
	default:
		target.SetString(kong.ExpandPath(path))
	}
	return nil
}

// outputFlag chooses how a result is printed; it never changes the exit code.
type outputFlag struct {
	Output string `short:"o" enum:"text,json" default:"text" help:"Output format: text or json."`
}

func (o outputFlag) json() bool { return o.Output == "json" }

// dirFlag names the space directory. Where it was not given, its absence is nothing wrong.
type dirFlag struct {
	Dir string `default:"./.cotal" help:"Space directory. Default: ./.cotal." type:"path" placeholder:"D"`
}

// defaultContract is compiled where neither a flag nor the space names another.
const defaultContract = "cotal-v0.5"

// contractFlags choose a contract and a topology of it.
type contractFlags struct {
	Contract string `help:"Contract: an embedded name, a policy file or a directory. Default: the space's, else cotal-v0.5." placeholder:"NAME|FILE|DIR"`
	Topology string `help:"Topology of the contract. Default: the space's, else the contract's." placeholder:"NAME"`
}

func (f contractFlags) choice() space.Choice {
	return space.Choice{Contract: f.Contract, Topology: f.Topology, Default: defaultContract}
}

// loadFor loads the contract for a space that may have been provisioned in a directory, and returns the name of that space.
func (f contractFlags) loadFor(a *app, dir, name string, absent space.Absence) (*contract.Contract, *contract.Topology, string, error) {
	return f.choice().LoadFor(space.Place{Dir: dir, Named: a.given["dir"], Space: name}, absent)
}

// paramFlags give a profile's parameters.
type paramFlags struct {
	Set    []string `help:"Parameter of the profile; a list is comma-separated; the last of one name wins." placeholder:"k=v" sep:"none"`
	Params []string `short:"f" help:"YAML or JSON file of parameters, such as a capabilities or a serve file; repeatable, each key in one of them; - is standard input; --set wins over it. Default: the file that COTALCTL_PARAMS names." placeholder:"FILE" sep:"none"`
}

func (f paramFlags) params(a *app) space.Params {
	if file := os.Getenv("COTALCTL_PARAMS"); file != "" && len(f.Params) == 0 {
		f.Params = []string{file}
	}
	return space.Params{Set: f.Set, Params: f.Params, Files: a.files}
}

// tlsFlags are what a connection needs beside its credential.
type tlsFlags struct {
	TLSCA    string `name:"tlsca" type:"path" help:"CA certificates that the server is checked against." placeholder:"FILE"`
	TLSCert  string `name:"tlscert" type:"path" help:"Client certificate." placeholder:"FILE"`
	TLSKey   string `name:"tlskey" type:"path" help:"Key of the client certificate." placeholder:"FILE"`
	TLSFirst bool   `name:"tlsfirst" help:"Start TLS before the server greets, without first finding out whether it waits for that."`
}

func (f tlsFlags) tls() connect.TLS {
	return connect.TLS{CA: f.TLSCA, Cert: f.TLSCert, Key: f.TLSKey, First: f.TLSFirst}
}

func (f tlsFlags) options() ([]nats.Option, error) { return f.tls().Options() }

// readCAs reads the PEM file that a flag names. Without a file it returns nil, which means the system's CAs.
func readCAs(file, flag string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	pem, err := source.ReadFileUpTo(file, source.MaxBytes)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, exit.Failed(fmt.Errorf("%s holds no certificate", file), flag+" takes a PEM file")
	}
	return roots, nil
}

// serverFlags reach a broker that is not the directory's own.
type serverFlags struct {
	Server  string   `help:"Server URLs. Default: the broker that runs on the directory, else an embedded one${or_servers=}." placeholder:"URL[,URL…]"`
	Offline bool     `help:"Change only files, though there are servers elsewhere: they are told by a later run with --server."`
	Timeout waitFlag `default:"10s" help:"Longest wait for a server." placeholder:"DURATION"`
	tlsFlags
}

// request is for a space of a directory, worked on with these servers.
func (f serverFlags) request(dir, name string) (space.Request, error) {
	if f.Offline && f.Server != "" {
		return space.Request{}, exit.Usage(errors.New("--offline and --server, got both, want one"), "")
	}
	opts, err := f.options()
	return space.Request{Dir: dir, Name: name, Server: f.Server, Offline: f.Offline, Timeout: f.Timeout.duration(), Options: opts}, err
}

// timeoutFlag bounds what a command waits for from a server.
type timeoutFlag struct {
	Timeout waitFlag `default:"2s" help:"Longest wait for answers of servers. Default: 2s." placeholder:"DURATION"`
}

// waitFlag is a duration above zero.
type waitFlag time.Duration

// UnmarshalText reads it.
func (f *waitFlag) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(string(text))
	if err != nil || d <= 0 {
		return fmt.Errorf("got %q, want a duration above zero such as 500ms or 10s", text)
	}
	*f = waitFlag(d)
	return nil
}

func (f waitFlag) duration() time.Duration { return time.Duration(f) }
