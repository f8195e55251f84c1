package cotalcmd

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/handles"
	"github.com/cotalctl/cotalctl/wire"
)

type handleSignCmd struct {
	File   string             `arg:"" help:"Handle (JSON); v, iat, exp, parentDigest and sig may be missing." placeholder:"FILE"`
	Key    string             `required:"" help:"Seed of the issuer's key." placeholder:"FILE"`
	Parent string             `help:"Signed handle from which this one is derived." placeholder:"FILE"`
	TTL    flags.LifetimeFlag `help:"Lifetime, if the file has no exp. Default: 1h, or until the parent expires." placeholder:"DURATION"`
}

func (handleSignCmd) Help() string {
	return app.Examples(exampleSigner, app.ExampleDraft, "cotalctl handle sign draft.json --key acme.nk > signed.json") + "\n\n" +
		"It prints the signed handle and does not contact the plane. A sturdy handle is valid only after cotalctl handle register.\n\n" +
		"Exit codes: 0 signed, 1 a file is invalid or cannot be read, 2 usage, 3 the handle has expired or exceeds its parent."
}

func (c *handleSignCmd) Run(a *app.App) error {
	key, err := readSignerKey(a, c.Key)
	if err != nil {
		return err
	}
	defer key.Wipe()
	now := a.Now()
	end := now.Add(cmp.Or(time.Duration(c.TTL), time.Hour)).UnixMilli()
	defaults := map[string]any{"v": 1, "iat": now.UnixMilli(), "exp": end, "sig": "unsigned"}
	var parent *wire.Handle
	if c.Parent != "" {
		if parent, err = readHandle(a, c.Parent); err != nil {
			return err
		}
		if defaults["parentDigest"] = parent.Digest; c.TTL == 0 {
			defaults["exp"] = min(end, parent.Expires)
		}
	}
	text, err := readDraft(a, c.File, defaults)
	if err == nil {
		err = c.check(text, parent, now.UnixMilli(), end)
	}
	if err == nil {
		text, err = wire.Sign(text, key)
	}
	if err == nil {
		_, err = fmt.Fprintf(a.Stdout, "%s\n", text)
	}
	return err
}

func (c *handleSignCmd) check(text []byte, parent *wire.Handle, now, end int64) error {
	h, err := wire.ParseHandle(text)
	switch {
	case err != nil:
		return handles.Faults(c.File, err)
	case c.TTL != 0 && h.Expires != end:
		return exit.Usage(errors.New("the lifetime is given twice, by --ttl and by exp"), "leave one out")
	case h.Expires <= now:
		return exit.Refused(fmt.Errorf("%s: the handle expired at %s", show.Path(c.File), textfmt.Stamp(time.UnixMilli(h.Expires))),
			"leave out iat and exp, and give --ttl; a child needs a parent that has not expired")
	case parent == nil:
		return nil
	}
	if found := wire.Widenings(parent, h); len(found) > 0 {
		return exit.Refused(fmt.Errorf("%s: the handle exceeds its parent: %s", handles.Placed(c.File, h, found[0].Path), found[0].What),
			"a child cannot grant more than its parent")
	}
	return nil
}

// readDraft reads a JSON object and adds the missing defaults at its end, so that errors keep their positions. Any other input, including
// {}, is returned unchanged for the parser to reject.
func readDraft(a *app.App, file string, defaults map[string]any) ([]byte, error) {
	text, err := a.Files.Text(file, wire.MaxHandleBytes)
	var given map[string]json.RawMessage
	if err != nil || json.Unmarshal(text, &given) != nil || len(given) == 0 {
		return text, err
	}
	text = slices.Clip(text[:bytes.LastIndexByte(text, '}')])
	for _, name := range sorted.Keys(defaults) {
		if given[name] == nil {
			value, _ := json.Marshal(defaults[name]) // a string or a number
			text = fmt.Appendf(text, ",%q:%s", name, value)
		}
	}
	return append(text, '}'), nil
}

func readSignerKey(a *app.App, file string) (nkeys.KeyPair, error) {
	text, err := a.Files.Read(file, wire.MaxHandleBytes)
	if err != nil {
		return nil, err
	}
	prefix, raw, err := nkeys.DecodeSeed(bytes.TrimSpace(text))
	if err != nil || prefix != nkeys.PrefixByteUser {
		return nil, exit.Failed(fmt.Errorf("%s does not contain the seed of a user nkey", show.Path(file)), "cotalctl signer new makes one")
	}
	return nkeys.FromRawSeed(prefix, raw)
}
