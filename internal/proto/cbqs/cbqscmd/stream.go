package cbqscmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/broker/cbqs/refchain"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsStreamCmd struct {
	Create cbqsStreamCreateCmd `cmd:"" next:"cbqs grant" help:"Make a stream at a provider, and print its id."`
	Show   cbqsStreamShowCmd   `cmd:"" next:"cbqs stream topup,cbqs grant" help:"Print what the chain says about a stream."`
	Revoke cbqsStreamRevokeCmd `cmd:"" next:"cbqs grant" help:"Revoke all grants of a stream, and optionally replace its admin key."`
	Close  cbqsStreamCloseCmd  `cmd:"" next:"cbqs stream show" help:"Close a stream permanently."`
	Topup  cbqsStreamTopupCmd  `cmd:"" next:"cbqs stream show" help:"Pay into the account that a stream's rent comes from."`
}

type cbqsStreamCreateCmd struct {
	cbqsChainFlag
	Key           string         `default:"admin.key" help:"The admin's private key, which signs grants; made if missing. Default: admin.key." placeholder:"FILE"`
	Admin         *cbqsPublicKey `help:"The admin's public key, if the private key is kept elsewhere." placeholder:"KEY"`
	Owner         cbqs.Address   `help:"The owner's address. Default on the reference chain: one derived from the admin key." placeholder:"ADDRESS"`
	Provider      cbqs.Address   `help:"The provider's address. Default on the reference chain: its only provider." placeholder:"ADDRESS"`
	ChainInstance cbqs.ID        `help:"The chain's instance id. Default on the reference chain: its own." placeholder:"ID"`
	Nonce         *uint64        `help:"A number that the owner has not used for a stream. Default: the time in milliseconds." placeholder:"N"`
	Deposit       cby            `help:"Pay this into the owner's account first. Default: 1000 on the reference chain, else nothing." placeholder:"CBY"`
	cbqsSubmitFlags
}

func (cbqsStreamCreateCmd) Help() string {
	return "The chain burns 5 CBY for a stream, and takes rent for every block from the owner's account at the provider. " +
		"The first deposit opens that account, and is at least 1 CBY. " + cbqsSubmitHelp +
		app.Examples("cotalctl cbqs stream create", "cotalctl cbqs stream create --print --deposit 100 \\\n"+
			"  --owner $OWNER --provider $PROVIDER --chain-instance $CHAIN_INSTANCE")
}

func (c *cbqsStreamCreateCmd) Run(a *app.App) error {
	if c.Admin != nil && a.Given["key"] {
		return exit.Usage(errors.New("--admin and --key cannot be used together"), "")
	}
	remote, err := c.reference(a, c.cbqsChainFlag)
	if err != nil {
		return err
	}
	if err := c.complete(remote); err != nil {
		return err
	}
	admin, err := publicKey(a, c.Admin, c.Key)
	if err != nil {
		return err
	}
	owner, nonce := cmp.Or(c.Owner, refchain.AddressOf(admin)), *cmp.Or(c.Nonce, new(uint64(a.Now().UnixMilli())))
	var all []cbqs.Instruction
	if c.Deposit != (cby{}) {
		all = append(all, &cbqs.TopUpAccount{Owner: owner, Provider: c.Provider, Amount: cbqs.Amount(c.Deposit)})
	}
	all = append(all, &cbqs.CreateStream{OwnerNonce: nonce, Provider: c.Provider, AdminKey: admin})
	change, err := submit(a, remote, cbqs.StreamID(c.ChainInstance, owner, nonce), owner, all...)
	if err != nil {
		return err
	}
	next := "cotalctl cbqs grant --stream " + change.Stream.String()
	if change.Submitted && c.remember(change.Stream) {
		next = "cotalctl cbqs grant"
	}
	return c.finish(a, change, "created the stream on the reference chain", next)
}

// complete fills in missing flags from the reference chain, and validates them.
func (c *cbqsStreamCreateCmd) complete(remote *refchain.Remote) error {
	const trialDeposit = 1000e9
	var none cbqs.Address
	if remote != nil {
		if c.ChainInstance = cmp.Or(c.ChainInstance, remote.ChainInstanceID); c.ChainInstance != remote.ChainInstanceID {
			return exit.Refused(fmt.Errorf("the chain's instance id is %s, not %s", remote.ChainInstanceID, c.ChainInstance), "check --chain")
		}
		if c.Provider == none && len(remote.Providers) == 1 {
			c.Provider = remote.Providers[0]
		}
		c.Deposit = cmp.Or(c.Deposit, cby{Lo: trialDeposit})
	}
	switch {
	case remote == nil && (c.Owner == none || c.Provider == none || c.ChainInstance == cbqs.ID{}):
		return exit.Usage(errors.New("an instruction for a wallet needs --owner, --provider and --chain-instance"),
			"the provider can tell you its address and the chain's instance id")
	case c.Provider == none:
		return exit.Usage(fmt.Errorf("the chain has %d providers", len(remote.Providers)), "name one with --provider")
	case c.Owner == c.Provider:
		return exit.Usage(errors.New("the owner is the provider"), "the chain rejects that: own the stream from a second address")
	}
	return nil
}

// remember makes the stream the default in this folder, if the folder's cbqs.json is for the same chain.
func (c *cbqsStreamCreateCmd) remember(stream cbqs.ID) bool {
	d, err := readCBQSDefaults()
	return err == nil && d.Chain != "" && cmp.Or(c.named(), d.Chain) == d.Chain &&
		updateCBQSDefaults(func(d *cbqsDefaults) { d.Stream = stream }) == nil
}

type cbqsStreamRevokeCmd struct {
	cbqsStreamFlags
	Admin *cbqsPublicKey `help:"Also make this public key the stream's admin key." placeholder:"KEY"`
	cbqsSubmitFlags
}

func (cbqsStreamRevokeCmd) Help() string {
	return "The protocol cannot revoke one grant alone. A provider closes the sessions when it next reads the chain; " +
		"one that does not read it serves a grant until it expires. " + cbqsSubmitHelp +
		app.Examples("cotalctl cbqs stream revoke", "cotalctl cbqs stream revoke --admin $(cotalctl cbqs key new admin2.key)")
}

func (c *cbqsStreamRevokeCmd) Run(a *app.App) error {
	const done = "revoked all grants on the reference chain; the provider closes their sessions when it next reads the chain"
	next := "cotalctl cbqs grant"
	if c.Admin != nil {
		next += " --key FILE, with the new admin key"
	}
	return c.asOwner(a, c.cbqsStreamFlags, done, next, func(id cbqs.ID) cbqs.Instruction {
		return &cbqs.UpdateStream{StreamID: id, AdminKey: (*cbqs.Key)(c.Admin), BumpAuthorizationGeneration: true}
	})
}

type cbqsStreamCloseCmd struct {
	cbqsStreamFlags
	cbqsSubmitFlags
}

func (cbqsStreamCloseCmd) Help() string {
	return "The rent ends, no session opens again, and the provider may delete the records. Read what you need first. " + cbqsSubmitHelp +
		app.Examples("cotalctl cbqs stream close")
}

func (c *cbqsStreamCloseCmd) Run(a *app.App) error {
	return c.asOwner(a, c.cbqsStreamFlags, "closed the stream on the reference chain", "", func(id cbqs.ID) cbqs.Instruction {
		return &cbqs.CloseStream{StreamID: id}
	})
}

// asOwner changes an active stream. With --print it does not read the chain, so that an owner can revoke grants while its node is down.
func (f cbqsSubmitFlags) asOwner(a *app.App, of cbqsStreamFlags, done, next string, instruction func(cbqs.ID) cbqs.Instruction) error {
	id, err := of.streamID()
	if err != nil {
		return err
	}
	remote, err := f.reference(a, of.cbqsChainFlag)
	if err != nil {
		return err
	}
	var owner cbqs.Address
	if !f.Print {
		s, err := of.snapshot(a.Ctx, id)
		if err != nil {
			return err
		}
		if owner = s.Stream.Owner; s.Stream.Status != cbqs.Active {
			return exit.Refused(refchain.ErrStreamClosed, "a closed stream has no valid grant, and never opens again")
		}
	}
	change, err := submit(a, remote, id, owner, instruction(id))
	if err != nil {
		return err
	}
	return f.finish(a, change, done, next)
}

type cbqsStreamTopupCmd struct {
	Amount cby `arg:"" help:"How many CBY, such as 10 or 0.25."`
	cbqsStreamFlags
	cbqsSubmitFlags
}

func (cbqsStreamTopupCmd) Help() string {
	return "All streams of one owner at one provider share the account. A suspended account is served again once it can pay for a block. " +
		cbqsSubmitHelp + app.Examples("cotalctl cbqs stream topup 100")
}

func (c *cbqsStreamTopupCmd) Run(a *app.App) error {
	s, err := c.stream(a)
	if err != nil {
		return err
	}
	remote, err := c.reference(a, c.cbqsChainFlag)
	if err != nil {
		return err
	}
	in := &cbqs.TopUpAccount{Owner: s.Stream.Owner, Provider: s.Stream.Provider, Amount: cbqs.Amount(c.Amount)}
	change, err := submit(a, remote, s.Stream.StreamID, in.Owner, in)
	if err != nil {
		return err
	}
	return c.finish(a, change, fmt.Sprintf("paid %s into the stream's account on the reference chain", c.Amount), "")
}

type cbqsStreamShowCmd struct {
	cbqsStreamFlags
	flags.OutputFlag
}

func (cbqsStreamShowCmd) Help() string {
	return "The JSON is the chain's snapshot. Saved in a file, it can be used in place of the chain: --chain FILE.\n\n" +
		app.Examples("cotalctl cbqs stream show", "cotalctl cbqs stream show -o json > snapshot.json")
}

func (c *cbqsStreamShowCmd) Run(a *app.App) error {
	s, err := c.stream(a)
	if err != nil {
		return err
	}
	if c.JSON() {
		return app.WriteJSON(a.Stdout, s)
	}
	status, _ := s.Stream.Status.MarshalText() // a parsed snapshot has a known status
	return writeFacts(a.Stdout, []fact{
		{"stream", s.Stream.StreamID}, {"status", strings.ToLower(string(status))}, {"owner", s.Stream.Owner},
		{"admin key", s.Stream.AdminKey}, {"generation", s.Stream.AuthorizationGeneration}, {"account", describeCBQSAccount(s)},
		{"provider", s.Stream.Provider}, {"provider key", s.Provider.SigningKey}, {"endpoints", strings.Join(s.Provider.Endpoints, " ")},
		{"chain instance", s.ChainInstanceID}, {"height", s.Height},
	})
}

// describeCBQSAccount describes the account. It subtracts the rent due, because the balance on the chain is as of the last rent payment.
func describeCBQSAccount(s *cbqs.Snapshot) string {
	account := s.Account
	switch {
	case account == nil:
		return "none"
	case !account.Serviceable(s.Height):
		return "suspended, because the rent is not paid; see cotalctl cbqs stream topup"
	}
	rent := new(big.Int).Mul(account.RatePerBlock.Big(), new(big.Int).SetUint64(account.ActiveStreams))
	if rent.Sign() == 0 {
		return fmt.Sprintf("%s left, and no rent to pay", cby(account.Balance))
	}
	due := new(big.Int).Mul(rent, new(big.Int).SetUint64(s.Height-account.LastSettledBlock))
	left, _ := cbqs.AmountOf(due.Sub(account.Balance.Big(), due)) // cannot be negative, because the account is serviceable
	return fmt.Sprintf("%s left, which pays for %s more blocks; active streams: %d", cby(left), rent.Quo(left.Big(), rent), account.ActiveStreams)
}

// fact is one line of a description.
type fact struct {
	name  string
	value any
}

func writeFacts(to io.Writer, facts []fact) error {
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	for _, f := range facts {
		fmt.Fprintf(w, "%s\t%v\n", f.name, f.value)
	}
	return w.Flush()
}
