package cotalcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/handles"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

const exampleSigner = `echo '{"keyId": "acme-1", "owner": "com.acme", "roles": ["handles"],
  "scope": {"handles": [{"endpoint": "com.acme.>", "commands": [{"name": "status"}]}]}}' > terms.json
cotalctl signer new terms.json --key acme.nk > anchor.json`

type SignerCmd struct {
	New    signerNewCmd    `cmd:"" next:"signer add" help:"Make a key, and print the trust anchor for the operator to add."`
	Add    signerAddCmd    `cmd:"" next:"handle sign" help:"Trust a key to sign handles or session grants, within its scope."`
	Revoke signerRevokeCmd `cmd:"" next:"handle revoke,handle close" help:"Refuse everything that a key has signed, from now on."`
}

type signerNewCmd struct {
	File string `arg:"" help:"Anchor (JSON); publicKey, validFrom and validTo may be missing." placeholder:"FILE"`
	Key  string `required:"" help:"File of the key's seed. It is made if it does not exist." placeholder:"FILE"`
}

func (signerNewCmd) Help() string {
	return app.Examples(exampleSigner) + "\n\nThe anchor holds no secret. By default it is valid for a year. See cotalctl explain handles."
}

func (c *signerNewCmd) Run(a *app.App) error {
	key, made, err := c.key(a)
	if err != nil {
		return err
	}
	defer key.Wipe()
	public, err := key.PublicKey()
	if err != nil {
		return err
	}
	from := a.Now().Add(-time.Minute) // a margin for a plane whose clock is behind
	text, err := readDraft(a, c.File,
		map[string]any{"publicKey": public, "validFrom": from.UnixMilli(), "validTo": from.AddDate(1, 0, 0).UnixMilli()})
	if err != nil {
		return err
	}
	if anchor, err := wire.ParseAnchor(text); err != nil {
		return handles.Faults(c.File, err)
	} else if anchor.PublicKey != public {
		return exit.Refused(fmt.Errorf("%s names another key than %s", show.Path(c.File), show.Path(c.Key)), "leave publicKey out")
	}
	seed, err := key.Seed()
	if err == nil && made {
		err = files.Replace(c.Key, fmt.Appendf(nil, "%s\n", seed))
	}
	if err == nil {
		_, err = fmt.Fprintf(a.Stdout, "%s\n", text)
	}
	return err
}

// key reads the signing key. If there is none, it generates one without storing it.
func (c *signerNewCmd) key(a *app.App) (key nkeys.KeyPair, made bool, err error) {
	if _, err := os.Lstat(c.Key); errors.Is(err, fs.ErrNotExist) && c.Key != source.StdinPath {
		key, err = nkeys.CreatePairWithRand(nkeys.PrefixByteUser, a.Rand)
		return key, true, err
	}
	key, err = readSignerKey(a, c.Key)
	return key, false, err
}

type signerAddCmd struct {
	File string `arg:"" help:"Anchor (JSON), as signer new prints it." placeholder:"FILE"`
	PlaneFlags
}

func (signerAddCmd) Help() string {
	return app.Examples("cotalctl signer add anchor.json") + "\n\n" +
		"Read its scope first: the key can grant all of it to any principal. " +
		"To rotate, add the successor under a new keyId, then add the old anchor again with an earlier validTo."
}

func (c *signerAddCmd) Run(a *app.App) error {
	text, err := a.Files.Text(c.File, wire.MaxHandleBytes)
	if err != nil {
		return err
	}
	anchor, err := wire.ParseAnchor(text)
	if err != nil {
		return handles.Faults(c.File, err)
	}
	if _, err := askPlane(a, c.PlaneFlags, api.AddSigner, text); err != nil {
		return err
	}
	from, to := time.UnixMilli(anchor.ValidFrom), time.UnixMilli(anchor.ValidTo)
	fmt.Fprintf(a.Stdout, "key %s of %s is trusted from %s to %s\n", anchor.KeyID, anchor.Owner, textfmt.Stamp(from), textfmt.Stamp(to))
	a.Next("the key's owner runs cotalctl handle sign FILE --key KEY")
	return nil
}

type signerRevokeCmd struct {
	Key string `arg:"" help:"The keyId of its anchor."`
	PlaneFlags
}

func (signerRevokeCmd) Help() string {
	return app.Examples("cotalctl signer revoke acme-1") + "\n\n" +
		"It cannot be undone. To revoke what was already redeemed, also use cotalctl handle revoke and cotalctl handle close."
}

func (c *signerRevokeCmd) Run(a *app.App) error {
	_, err := askPlane(a, c.PlaneFlags, api.RevokeSigner, api.SignerName{KeyID: c.Key})
	if err == nil {
		fmt.Fprintf(a.Stdout, "key %s is revoked; what was already redeemed lasts until it expires\n", c.Key)
	}
	return err
}
