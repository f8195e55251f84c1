package cotalcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"time"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// IssueFlags select the credential and secret files to write after an operation.
type IssueFlags struct {
	Out       string             `short:"o" help:"Write a credential, which is recorded in the ledger." placeholder:"FILE"`
	TTL       flags.LifetimeFlag `help:"Lifetime of that credential, such as 12h or 30d. Default: the profile's." placeholder:"DURATION"`
	SecretOut string             `help:"Write the secret with which an agent fetches its own files or login tokens." placeholder:"FILE"`
	Invite    string             `help:"Write an invitation: that secret in one line with the plane's address and certificate." placeholder:"FILE"`
}

// Operation builds the request. It checks the output files first: a takeover must not revoke a credential whose replacement cannot be stored.
func (f IssueFlags) Operation(who api.Who) (o api.Operation, err error) {
	o = api.Operation{Who: who, Creds: f.Out != "", TTL: time.Duration(f.TTL), Secret: f.SecretOut+f.Invite != ""}
	switch {
	case !o.Creds && o.TTL != 0:
		return o, exit.Usage(errors.New("--ttl needs a credential to apply to"), "add -o FILE")
	case f.SecretOut != "" && f.Invite != "":
		return o, exit.Usage(errors.New("--secret-out and --invite cannot be used together"), "an invitation contains the secret")
	case o.Creds && o.Secret && kong.ExpandPath(f.Out) == kong.ExpandPath(f.SecretOut+f.Invite):
		return o, exit.Usage(fmt.Errorf("-o and %s name the same file", f.secretFlag()), "")
	case o.Creds:
		err = errors.Join(flags.CheckCredsFile(f.Out), flags.CheckFolderOf(f.Out))
	}
	if err == nil && o.Secret {
		err = errors.Join(checkSecretTarget(f.SecretOut+f.Invite, f.secretFlag()), flags.CheckFolderOf(f.SecretOut+f.Invite))
	}
	return o, err
}

func (f IssueFlags) secretFlag() string {
	if f.Invite != "" {
		return "--invite"
	}
	return "--secret-out"
}

func checkSecretTarget(path, flag string) error {
	switch old, err := target.ReadFile(path); {
	case path == "-":
		return exit.Usage(errors.New(flag+" must name a file, not standard output"), "")
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case len(old) > 0 && !isSecret(old):
		return exit.Refused(fmt.Errorf("%s contains something other than a secret", show.Path(path)), "name another file, or remove it first")
	}
	return nil
}

// Store writes the credential and the secret that the plane has issued to their files.
func (f IssueFlags) Store(a *app.App, out api.Outcome) error {
	for _, file := range []struct{ path, text, about string }{
		{f.Out, out.Creds, "expires " + textfmt.Stamp(out.Expires) + "; connect with the inbox prefix " + out.Inbox},
		{f.SecretOut, out.Secret + "\n", "valid until the next takeover"},
		{f.Invite, api.Invitation{Plane: out.Plane, Pin: out.Pin, Secret: out.Secret}.Text() + "\n",
			"an invitation to " + out.Plane + ", valid until the next takeover; keep it as secret as a password"},
	} {
		if file.path == "" {
			continue
		}
		if err := files.Replace(file.path, []byte(file.text)); err != nil {
			return exit.Failed(err, "get the file again with cotalctl principal activate "+out.Principal.Principal+" and -o or --secret-out")
		}
		app.PrintLines(a.Stdout, show.Path(file.path)+": "+file.about)
	}
	if u, err := url.Parse(out.Plane); err == nil && f.Invite != "" && exchange.Loopback(u.Hostname()) {
		fmt.Fprintln(a.Stderr, "cotalctl: note: only this machine can use the invitation; for others, start cotalctl up with --public HOST")
	}
	return nil
}

// storeAgent stores an agent's files, and says how it connects.
func (f IssueFlags) storeAgent(a *app.App, out api.Outcome, subject string) error {
	if err := f.Store(a, out); err != nil {
		return err
	}
	switch {
	case f.Out+f.SecretOut+f.Invite != "":
		a.Next("cotalctl agent %s", f.credsArgs(out, show.Arg))
		a.Next("or add it to claude or codex: claude mcp add cotal -- cotalctl mcp %s",
			f.credsArgs(out, func(path string) string { return show.Word(kong.ExpandPath(path)) })) // they start it in any folder
	case out.Principal.Principal == registration.Hosts.Dot(): // its credentials come from mint
	case out.Changed && subject == "":
		a.Next("unless it logs in by OIDC, it needs a new file: cotalctl principal activate %s with -o FILE or --secret-out FILE",
			out.Principal.Principal)
	}
	return nil
}

// credsArgs returns the flags with which a client uses the written file.
func (f IssueFlags) credsArgs(out api.Outcome, file func(path string) string) string {
	if f.Out+f.Invite != "" {
		return "--creds " + file(cmp.Or(f.Invite, f.Out))
	}
	args := "--creds " + file(f.SecretOut) + " --plane " + show.Arg(cmp.Or(out.Plane, "URL"))
	if out.PlaneCA != "" {
		args += " --plane-ca " + file(out.PlaneCA)
	}
	return args
}
