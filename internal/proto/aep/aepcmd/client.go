package aepcmd

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"

	aepclient "github.com/cotalctl/cotalctl/broker/aep/client"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	aeplogin "github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
)

// aepDefaultURL is the default address of aep serve.
const aepDefaultURL = "http://127.0.0.1:8787"

// aepEndpointFlags are the flags that say how to reach an AEP endpoint over HTTP.
type aepEndpointFlags struct {
	URL       string `group:"Connection:" help:"URL of the AEP endpoint. Default: AEP_URL, else http://127.0.0.1:8787." placeholder:"URL"`
	TokenFile string `group:"Connection:" type:"path" help:"File with the bearer token. Default: the token in AEP_TOKEN." placeholder:"FILE"`
	TLSCA     string `group:"Connection:" name:"tlsca" type:"path" help:"CA certificates that the endpoint is checked against." placeholder:"FILE"`
	TLSCert   string `group:"Connection:" name:"tlscert" type:"path" help:"Client certificate, for a proxy that asks for one." placeholder:"FILE"`
	TLSKey    string `group:"Connection:" name:"tlskey" type:"path" help:"Key of the client certificate." placeholder:"FILE"`

	localToken string // default token file, written by aep serve; used only for an endpoint on this machine
}

// aepClientFlags add the retry timeout to aepEndpointFlags.
type aepClientFlags struct {
	aepEndpointFlags
	Timeout flags.WaitFlag `group:"Connection:" default:"10s" help:"How long to retry a failing endpoint. Default: 10s." placeholder:"DURATION"`
}

func (f aepClientFlags) client(a *app.App) (*aepclient.Client, error) {
	client, err := f.connect(a)
	if err == nil {
		client.Patience = f.Timeout.Duration()
	}
	return client, err
}

func (f aepEndpointFlags) base() (string, error) {
	base := strings.TrimSuffix(cmp.Or(f.URL, os.Getenv("AEP_URL"), aepDefaultURL), "/")
	u, err := url.Parse(base)
	switch {
	case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || strings.ContainsAny(base, "?#"):
		return "", exit.Usage(errors.New("the endpoint must be a URL such as https://host:port, without a user or a query"), "give --url or AEP_URL")
	case u.Scheme == "http" && !aeplogin.Loopback(u.Hostname()):
		return "", exit.Usage(fmt.Errorf("%s is on another host, so it must use https", base), "AEP-0003 §8.1 requires TLS there")
	}
	return base, nil
}

// connect returns a client that follows no redirects, which would send the token and the events to another host.
func (f aepEndpointFlags) connect(a *app.App) (*aepclient.Client, error) {
	base, err := f.base()
	if err != nil {
		return nil, err
	}
	f.TokenFile = f.tokenFile(base)
	token, err := f.token(a)
	if err != nil {
		return nil, err
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if transport.TLSClientConfig, err = f.tls(); err != nil {
		return nil, err
	}
	return &aepclient.Client{
		URL: base, Token: token, Note: func(err error) { printNote(a, err) },
		HTTP: &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
	}, nil
}

// tokenFile returns the file to read the token from, or "" if the token is in the environment or absent.
func (f aepEndpointFlags) tokenFile(base string) string {
	u, _ := url.Parse(base) // already validated by f.base
	if _, err := os.Stat(f.localToken); err == nil && f.TokenFile == "" && os.Getenv("AEP_TOKEN") == "" && aeplogin.Loopback(u.Hostname()) {
		return f.localToken
	}
	return f.TokenFile
}

func (f aepEndpointFlags) token(a *app.App) (string, error) {
	token, from := strings.TrimSpace(os.Getenv("AEP_TOKEN")), "AEP_TOKEN"
	if f.TokenFile != "" {
		text, err := a.Files.Text(f.TokenFile, aeplogin.MaxToken)
		if err != nil {
			return "", err
		}
		token, from = strings.TrimSpace(string(text)), f.TokenFile
	}
	if token == "" && f.TokenFile != "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", exit.Failed(fmt.Errorf("%s contains no token", from), "a token is one word of ASCII")
	}
	return token, nil
}

func (f aepEndpointFlags) tls() (*tls.Config, error) {
	if (f.TLSCert == "") != (f.TLSKey == "") {
		return nil, exit.Usage(errors.New("--tlscert and --tlskey must be used together"), "")
	}
	roots, err := flags.ReadCAs(f.TLSCA, "--tlsca")
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: roots}
	if f.TLSCert != "" {
		pair, err := tls.LoadX509KeyPair(f.TLSCert, f.TLSKey)
		if err != nil {
			return nil, fmt.Errorf("client certificate: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// printNote prints a non-fatal error. It sanitizes the text, which may come from an agent or an endpoint.
func printNote(a *app.App, err error) {
	fmt.Fprintf(a.Stderr, "cotalctl: %s\n", textfmt.Clean(err.Error()))
}

// aepClientError adds an exit code and a hint to an error of the AEP client.
func aepClientError(err error) error {
	refusal, answered := errors.AsType[*aepclient.Refusal](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case untrusted:
		return exit.Failed(err, "name the endpoint's CA with --tlsca")
	case !answered:
		return exit.Failed(err, "start cotalctl aep serve, or name the endpoint with --url or AEP_URL")
	case !refusal.Final():
		return exit.Failed(err, "the endpoint's log says why; --timeout waits longer")
	case refusal.Status == http.StatusUnauthorized:
		return exit.Refused(err, "give a valid token with --token-file or AEP_TOKEN")
	case refusal.Status == http.StatusForbidden && strings.Contains(refusal.Detail, eventlog.ErrForeignSource.Error()):
		return exit.Refused(err, "a source belongs to the first login that used it: use that login, or another source")
	case refusal.Status == http.StatusForbidden:
		return exit.Refused(err, "the endpoint's logins file says what a login may emit and see")
	case refusal.Status == http.StatusBadRequest || refusal.Status == http.StatusRequestEntityTooLarge:
		return exit.Refused(err, "")
	}
	return exit.Failed(err, "--url must name an AEP 0.1 endpoint, without /events")
}
