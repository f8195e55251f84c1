package cbqscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/refchain"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const cbqsChainHint = "check --chain; the reference chain runs only as long as cotalctl cbqs serve does"

// snapshot reads a stream at the chain's last finalized height.
func (f cbqsChainFlag) snapshot(ctx context.Context, stream cbqs.ID) (*cbqs.Snapshot, error) {
	location, err := f.location()
	if err != nil {
		return nil, err
	}
	node, err := chain.Open(location)
	if err != nil {
		return nil, exit.Failed(err, cbqsChainHint)
	}
	s, err := node.Snapshot(ctx, stream)
	switch {
	case errors.Is(err, chain.ErrUnknown), err == nil && s.Stream.StreamID != stream:
		return nil, exit.Failed(fmt.Errorf("%w %s", chain.ErrUnknown, stream), "check the stream and --chain; cotalctl cbqs stream create makes one")
	case err != nil:
		return nil, exit.Failed(err, cbqsChainHint)
	}
	return s, nil
}

// cbqsStreamFlags name a stream on a chain.
type cbqsStreamFlags struct {
	cbqsChainFlag
	Stream cbqs.ID `help:"The stream's id. Default: that of cbqs.json, or of a chain that is one file." placeholder:"ID"`
}

func (f cbqsStreamFlags) streamID() (cbqs.ID, error) {
	d, err := f.defaults()
	id := cmp.Or(f.Stream, d.Stream, streamInFile(d.Chain))
	if err == nil && id == (cbqs.ID{}) {
		err = exit.Usage(errors.New("no stream is named"), "give --stream, or make one with cotalctl cbqs stream create")
	}
	return id, err
}

// streamInFile returns the id of the stream in the snapshot file at location. It returns zero if location is not a snapshot file.
func streamInFile(location string) cbqs.ID {
	text, _ := source.ReadFile(location) // a read error makes ParseSnapshot fail
	if s, err := cbqs.ParseSnapshot(text); err == nil {
		return s.Stream.StreamID
	}
	return cbqs.ID{}
}

func (f cbqsStreamFlags) stream(a *app.App) (*cbqs.Snapshot, error) {
	id, err := f.streamID()
	if err != nil {
		return nil, err
	}
	return f.snapshot(a.Ctx, id)
}

// cbqsSubmitFlags belong to a command that changes the chain.
type cbqsSubmitFlags struct {
	Print bool `help:"Only print the instructions, for a wallet to sign and send."`
	flags.OutputFlag
}

const cbqsSubmitHelp = "Only the reference chain takes an instruction from cotalctl. For any other chain it prints the instruction for your wallet, " +
	"and exits with 3, because nothing was applied; with --print the exit code is 0.\n\n"

// reference connects to the reference chain. It returns nil with --print, or for any other chain.
func (f cbqsSubmitFlags) reference(a *app.App, on cbqsChainFlag) (*refchain.Remote, error) {
	if f.Print {
		return nil, nil
	}
	serve.AwaitStart(a, cbqsDefaultsFile, func() bool { _, err := on.location(); return err == nil })
	location, err := on.location()
	if err != nil {
		return nil, err
	}
	remote, err := refchain.Dial(a.Ctx, location)
	if err != nil && !errors.Is(err, refchain.ErrOtherChain) {
		return nil, exit.Failed(err, cbqsChainHint)
	}
	return remote, nil
}

// cbqsChange lists the instructions that were submitted, or that a wallet must submit.
type cbqsChange struct {
	Schema       string            `json:"schema"`
	Submitted    bool              `json:"submitted"`
	Stream       cbqs.ID           `json:"stream"`
	Sender       cbqs.Address      `json:"sender,omitzero"` // unknown if no chain was read
	Opcode       int               `json:"opcode"`
	Instructions []cbqsInstruction `json:"instructions"`
}

type cbqsInstruction struct {
	Name    string `json:"name"`
	Payload string `json:"payload"`
}

// submit sends instructions to the reference chain, in order. If remote is nil, it only encodes them.
func submit(a *app.App, remote *refchain.Remote, stream cbqs.ID, sender cbqs.Address, all ...cbqs.Instruction) (*cbqsChange, error) {
	change := &cbqsChange{Schema: "cotalctl/cbqs-change/v1", Submitted: remote != nil, Stream: stream, Sender: sender, Opcode: cbqs.Opcode}
	var inForce string
	for _, in := range all {
		name := reflect.TypeOf(in).Elem().Name()
		payload, err := cbqs.EncodeInstruction(in)
		if err == nil && remote != nil {
			err = remote.Submit(a.Ctx, refchain.Transaction{Caller: sender, Payload: payload})
		}
		switch {
		case errors.Is(err, refchain.ErrRejected):
			return nil, exit.Refused(fmt.Errorf("%s%s: %w", inForce, name, err), "")
		case err != nil:
			return nil, exit.Failed(fmt.Errorf("%s%s: %w", inForce, name, err), "cotalctl cbqs stream show --stream "+stream.String()+" shows what was applied")
		}
		inForce += name + " was applied; "
		change.Instructions = append(change.Instructions, cbqsInstruction{name, fmt.Sprintf("0x%x", payload)})
	}
	return change, nil
}

// finish prints a change. It prints done, and the next step if there is one, only if the change has taken effect.
func (f cbqsSubmitFlags) finish(a *app.App, change *cbqsChange, done, next string) (err error) {
	switch {
	case f.JSON():
		err = app.WriteJSON(a.Stdout, change)
	case change.Submitted:
		_, err = fmt.Fprintln(a.Stdout, change.Stream)
	default:
		err = writeFacts(a.Stdout, change.facts())
	}
	switch {
	case err != nil:
		return err
	case change.Submitted:
		fmt.Fprintln(a.Stderr, "cotalctl: "+done)
		if next != "" {
			a.Next("%s", next)
		}
	case f.Print:
		fmt.Fprintln(a.Stderr, "cotalctl: nothing was submitted; a wallet signs and sends each instruction, in this order")
	default:
		return exit.Refused(errors.New("nothing was submitted: cotalctl cannot sign the transactions of this chain"),
			"have a wallet sign and send each printed instruction, in this order; with --print this is not an error")
	}
	return nil
}

func (c *cbqsChange) facts() []fact {
	sender := "the stream's owner"
	if c.Sender != (cbqs.Address{}) {
		sender = c.Sender.String()
	}
	facts := []fact{{"stream", c.Stream}, {"sender", sender}, {"opcode", fmt.Sprint(c.Opcode, " (SYS_CBQS)")}}
	for _, in := range c.Instructions {
		facts = append(facts, fact{in.Name, in.Payload})
	}
	return facts
}

// cby is an amount that is parsed and printed in CBY. One CBY is 10^9 nano-CBY.
type cby cbqs.Amount

const cbyDecimals = 9

// UnmarshalText reads an amount above zero.
func (c *cby) UnmarshalText(text []byte) error {
	whole, fraction, _ := strings.Cut(string(text), ".")
	if whole != "" && len(fraction) <= cbyDecimals {
		nano := strings.TrimLeft(whole+fraction+strings.Repeat("0", cbyDecimals-len(fraction)), "0")
		if (*cbqs.Amount)(c).UnmarshalText([]byte(nano)) == nil {
			return nil
		}
	}
	return fmt.Errorf("%.48q is not an amount of CBY above zero, such as 10 or 0.25, with at most %d decimals", text, cbyDecimals)
}

func (c cby) String() string {
	digits := fmt.Sprintf("%0*d", cbyDecimals+1, cbqs.Amount(c).Big())
	point := len(digits) - cbyDecimals
	return digits[:point] + strings.TrimRight("."+digits[point:], ".0") + " CBY"
}
