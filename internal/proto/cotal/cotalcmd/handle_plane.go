package cotalcmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/handles"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

// askerFlags say how to call the plane: as its operator or, with a login token, as a principal.
type askerFlags struct {
	PlaneFlags
	Bearer  string `help:"Ask as the principal of this login token. Default: as the operator." placeholder:"FILE"`
	Plane   string `env:"COTALCTL_PLANE" help:"With --bearer: URL of the plane's exchange." placeholder:"URL"`
	PlaneCA string `name:"plane-ca" help:"CA certificates that the plane is checked against. Default: the system's." placeholder:"FILE"`
}

func (f askerFlags) asker(a *app.App) (*api.Client, error) {
	switch {
	case f.Bearer != "" && f.Plane != "":
		return exchangeFlags{Plane: f.Plane, PlaneCA: f.PlaneCA}.holder(a, f.Bearer)
	case a.Given["bearer"] || a.Given["plane"]:
		return nil, exit.Usage(errors.New("--bearer and --plane must be used together"), "the operator needs neither")
	}
	return f.Client(a)
}

// tellPlane calls a route, and prints done once the request has taken effect.
func tellPlane[In any](a *app.App, f askerFlags, route api.Route[In, api.Done], in In, done string) error {
	client, err := f.asker(a)
	if err != nil {
		return err
	}
	if _, err = route.Call(a.Ctx, client, in); err == nil {
		fmt.Fprintln(a.Stdout, done)
	}
	return err
}

// readChain reads a chain of handles. It parses them before the plane does, so that an error can show its file and position.
func readChain(a *app.App, files []string) (chain api.Chain, leaf *wire.Handle, err error) {
	for _, file := range files {
		text, err := a.Files.Text(file, wire.MaxHandleBytes)
		if err == nil {
			leaf, err = wire.ParseHandle(text)
		}
		if err != nil {
			return chain, nil, handles.Faults(file, err)
		}
		chain.Links = append(chain.Links, text)
	}
	return chain, leaf, nil
}

type handleRegisterCmd struct {
	Chain []string `arg:"" help:"Signed handles, parents first. The last one is registered." placeholder:"CHAIN.json"`
	askerFlags
}

func (handleRegisterCmd) Help() string {
	return app.Examples("cotalctl handle register signed.json") + "\n\n" +
		"The plane verifies the whole chain. Only the operator and the principal who owns the issuing key may do this."
}

func (c *handleRegisterCmd) Run(a *app.App) error {
	chain, leaf, err := readChain(a, c.Chain)
	if err != nil {
		return err
	}
	done := fmt.Sprintf("handle %s.%s of %s is registered", leaf.Issuer, leaf.ID, leaf.Holder.Principal)
	return tellPlane(a, c.askerFlags, api.RegisterHandle, chain, done)
}

type handleRedeemCmd struct {
	Chain  []string           `arg:"" help:"Signed handles, parents first." placeholder:"CHAIN.json"`
	Bearer string             `required:"" help:"The holder's own login token, from principal token." placeholder:"FILE"`
	Out    string             `short:"o" required:"" help:"File to write the new login token to." placeholder:"FILE"`
	TTL    flags.LifetimeFlag `help:"Lifetime, at most 1h. Default: 5m." placeholder:"DURATION"`
	exchangeFlags
}

func (handleRedeemCmd) Help() string {
	return app.Examples("cotalctl handle redeem signed.json --bearer alice.token \\\n  --plane http://127.0.0.1:4280 -o deploy.token") + "\n\n" +
		"The new login token has the grants of the last handle and no others. It expires no later than that handle, or the holder's login."
}

func (c *handleRedeemCmd) Run(a *app.App) error {
	ttl := time.Duration(c.TTL)
	if ttl != 0 && ttl < time.Second || ttl > time.Hour {
		return exit.Usage(fmt.Errorf("--ttl must be 1s to 1h, not %s", ttl), "")
	}
	files := principalTokenCmd{Identity: c.Bearer, Out: c.Out}
	if err := files.checkFiles(); err != nil {
		return err
	}
	chain, _, err := readChain(a, c.Chain)
	if err != nil {
		return err
	}
	client, err := c.holder(a, c.Bearer)
	if err != nil {
		return err
	}
	bearer, err := api.Redeem.Call(a.Ctx, client, api.Redemption{Chain: chain, Seconds: uint32(ttl.Seconds())})
	if err != nil {
		return err
	}
	return files.store(a, bearer)
}

type handleRevokeCmd struct {
	Name string `arg:"" help:"KEY.ID: the issuer's keyId and the handle's id."`
	askerFlags
}

func (handleRevokeCmd) Help() string {
	return app.Examples("cotalctl handle revoke acme-1.h-1") + "\n\n" +
		"The command returns once no server has a connection that came from the handle or a descendant. It cannot be undone. " +
		"Only the operator and the principal who owns the issuing key may do this."
}

func (c *handleRevokeCmd) Run(a *app.App) error {
	// Do not accept a handle's file in place of its name: the file is unverified, and a revocation cannot be undone.
	if text, err := source.ReadFile(c.Name); err == nil {
		if h, err := wire.ParseHandle(text); err == nil && c.Name != h.Issuer+"."+h.ID {
			return exit.Usage(fmt.Errorf("name the handle as KEY.ID, not by its file %q", c.Name), "cotalctl handle revoke "+h.Issuer+"."+h.ID)
		}
	}
	key, id, ok := strings.Cut(c.Name, ".")
	if !ok {
		return exit.Usage(fmt.Errorf("the handle must be KEY.ID, not %q", c.Name), "for example acme-1.h-1")
	}
	done := "handle " + c.Name + " and its descendants are revoked and disconnected"
	return tellPlane(a, c.askerFlags, api.RevokeHandle, api.HandleName{KeyID: key, ID: id}, done)
}

type handleCloseCmd struct {
	Session string `arg:"" help:"The sessionId of the grant."`
	askerFlags
}

func (handleCloseCmd) Help() string {
	return app.Examples("cotalctl handle close q3Jx0v8TtVb1mKc7Yd2WzA") + "\n\nOnly the operator and the two parties to the session may do this."
}

func (c *handleCloseCmd) Run(a *app.App) error {
	return tellPlane(a, c.askerFlags, api.CloseSession, api.SessionCall{ID: c.Session}, "the session has ended; both sides are disconnected")
}
