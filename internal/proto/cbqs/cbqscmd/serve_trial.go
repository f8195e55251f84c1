package cbqscmd

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/broker/cbqs/refchain"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// The files of a trial (cbqs serve with the local reference chain), in the working directory.
const (
	trialFolder   = "cbqs-trial"
	trialChain    = trialFolder + "/chain.json"
	trialChainURL = trialFolder + "/chain.url"
	trialKey      = trialFolder + "/provider.key"
	trialCA       = trialFolder + "/ca.pem"
	trialCert     = trialFolder + "/server.pem" // also contains the private key
)

const cbqsTrialWarning = "cotalctl: FOR TRYING OUT ONLY. No --chain is named, so this runs a reference chain that trusts every program\n" +
	"cotalctl: on this machine. Its state, a provider's key and a certificate are in " + trialFolder + ".\n"

// isTrial reports whether to run the reference chain: either no chain is named, or an earlier trial wrote cbqs.json.
func (c *cbqsServeCmd) isTrial() (bool, error) {
	if c.named() != "" {
		return false, nil
	}
	d, err := readCBQSDefaults()
	return d.Chain == "" || d.CA == trialCA && strings.HasPrefix(d.Chain, "http://127.0.0.1:"), err
}

// checkTrialFlags stops a real provider that forgot --chain from serving the reference chain, which authenticates no one.
func checkTrialFlags(a *app.App, host string) error {
	const hint = "name the chain with --chain; without one, cbqs serve is for trying out on this machine"
	if flag := a.FirstGiven("key", "provider", "chain-instance", "https-cert", "behind-proxy", "server"); flag != "" {
		return exit.Usage(fmt.Errorf("--%s needs --chain", flag), hint)
	}
	if host != "127.0.0.1" && host != "localhost" && host != "::1" { // the names in the trial's certificate
		return exit.Usage(fmt.Errorf("--listen on %s needs --chain", host), hint)
	}
	return nil
}

// openTrial sets up the trial. It runs with the directory locked, so that two instances agree on one key, certificate and chain.
func (s *setup) openTrial(config *cbqsd.Config) error {
	if err := files.MkdirAll(trialFolder); err != nil {
		return err
	}
	key, err := keyfile.ReadKey(trialKey)
	if errors.Is(err, fs.ErrNotExist) {
		_, key, _ = ed25519.GenerateKey(nil) // the system's randomness never fails
		err = keyfile.WriteKey(trialKey, key)
	}
	if err != nil {
		return err
	}
	config.Keys, config.Provider = []ed25519.PrivateKey{key}, refchain.AddressOf(cbqs.KeyOf(key))
	if err := writeTrialCertificate(time.Now()); err != nil {
		return err
	}
	if config.TLS, err = daemon.ServerTLS(trialCert, trialCert, trialCert, config.Log); err != nil {
		return err
	}
	if config.ChainInstance, err = s.findChain(); err != nil {
		return exit.Failed(err, "to start again from nothing, remove "+trialFolder+", "+cbqsDefaultsFile+" and "+show.Path(s.Dir))
	}
	if config.Chain, err = chain.Open(s.chainURL); err != nil {
		return err
	}
	if !s.App.Given["listen"] && !serve.AddressFree(config.Listen) {
		config.Listen = "127.0.0.1:0"
	}
	return updateCBQSDefaults(func(d *cbqsDefaults) { d.Chain, d.CA, d.AllowLoopback = s.chainURL, trialCA, true })
}

// writeTrialCertificate issues a certificate, unless the current one lasts another month. The CA's key is never stored, so it can sign
// nothing else.
func writeTrialCertificate(now time.Time) error {
	const month = 30 * 24 * time.Hour
	pair, err := tls.LoadX509KeyPair(trialCert, trialCert)
	if _, absent := os.Stat(trialCA); err == nil && absent == nil && pair.Leaf.NotAfter.After(now.Add(month)) {
		return nil
	}
	ca, err := local.NewLastingCA("cotalctl cbqs trial", now, 12*month)
	if err != nil {
		return err
	}
	leaf, err := ca.Issue(x509.Certificate{Subject: pkix.Name{CommonName: "localhost"}, DNSNames: []string{"localhost"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	if err != nil {
		return err
	}
	if err := files.Replace(trialCA, ca.PEM); err != nil {
		return err
	}
	return files.Replace(trialCert, slices.Concat(leaf.PEM, leaf.KeyPEM))
}

// findChain connects to this folder's reference chain. If none is running it starts one, at its previous address if that is free.
func (s *setup) findChain() (instance cbqs.ID, err error) {
	last, _ := os.ReadFile(trialChainURL) // no file means that no chain runs
	location, id, _ := strings.Cut(strings.TrimSpace(string(last)), " ")
	if remote, err := refchain.Dial(s.Life, location); err == nil && remote.ChainInstanceID.String() == id {
		s.chainURL = location
		go s.Watch(location)
		return remote.ChainInstanceID, nil
	}
	config := refchain.Config{File: trialChain, BlockTime: time.Second}
	if address, known := strings.CutPrefix(location, "http://"); known && strings.HasPrefix(address, "127.0.0.1:") && serve.AddressFree(address) {
		config.Listen = address
	}
	if s.chain, err = refchain.Serve(config); err != nil {
		return instance, err
	}
	s.chainURL, instance = s.chain.URL, s.chain.Info().ChainInstanceID
	return instance, files.Replace(trialChainURL, fmt.Appendln(nil, s.chainURL, instance))
}

// provide registers the writer's endpoint on the chain as the provider's only one, so that the folder's other commands find it.
func (s *setup) provide(config *cbqsd.Config, endpoint string) error {
	remote, err := refchain.Dial(s.Life, s.chainURL)
	if err != nil && s.chain == nil {
		return serve.ErrHostGone
	} else if err != nil {
		return err
	}
	var in cbqs.Instruction = &cbqs.UpdateProvider{Endpoints: &[]string{endpoint}}
	if !slices.Contains(remote.Providers, config.Provider) {
		in = &cbqs.RegisterProvider{SigningKey: cbqs.KeyOf(config.Keys[0]), Endpoints: []string{endpoint}, MaxStreams: math.MaxUint32, AcceptsNew: true}
	}
	_, err = submit(s.App, remote, cbqs.ID{}, config.Provider, in)
	return err
}

// suggest prints the command to run next, unless the folder already has a stream.
func (s *setup) suggest() {
	if d, err := readCBQSDefaults(); err == nil && d.Stream == (cbqs.ID{}) {
		s.App.Next("in another terminal in this folder, run cotalctl cbqs stream create")
	}
}
