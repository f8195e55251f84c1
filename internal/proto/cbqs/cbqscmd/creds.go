package cbqscmd

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/cbqs/keyfile"
	"github.com/cotalctl/cotalctl/broker/cbqs/native"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

type cbqsCredsCmd struct {
	cbqsGrantFlag
	Key   string `help:"The holder's private key, for a whole .creds file. Default: none; with --jwt, holder.key." placeholder:"FILE"`
	JWT   string `name:"jwt" help:"As the holder: join this JWT from the provider with the key. Needs no space and no chain." placeholder:"FILE"`
	Out   string `short:"o" help:"File to write. An older credential in it is replaced. Default: holder.jwt; with a key, holder.creds." placeholder:"FILE"`
	Space string `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	flags.DirFlag
	cbqsChainFlag
}

func (cbqsCredsCmd) Help() string {
	return "The provider checks the grant against the chain and signs a JWT for the holder's public key. The JWT allows what the grant allows, " +
		"and expires with it. Exit 3 if the grant is not valid or does not fit a JWT.\n\n" +
		"It prints the holder's prefixes as shell variables: CBQS_DO for requests, CBQS_LIVE for feeds, CBQS_INBOX for replies.\n\n" +
		app.Examples("cotalctl cbqs creds --grant holder.grant", `eval "$(cotalctl cbqs creds --jwt holder.jwt --key holder.key)"`)
}

func (c *cbqsCredsCmd) Run(a *app.App) error {
	if flag := a.FirstGiven("grant", "space", "dir", "chain"); flag != "" && c.JWT != "" {
		return exit.Usage(fmt.Errorf("--jwt and --%s cannot be used together", flag), "--jwt only joins a JWT and a key; leave out one of the flags")
	}
	build, out := c.mint, "holder.jwt"
	if c.JWT != "" {
		build, c.Key = c.join, cmp.Or(c.Key, "holder.key")
	}
	if c.Key != "" {
		out = "holder.creds"
	}
	out = cmp.Or(c.Out, out)
	if err := flags.CheckCredsFile(out); err != nil {
		return err
	}
	text, err := build(a)
	if err != nil {
		return err
	}
	claims, prefixes, err := readCBQSJWT(text)
	if err != nil {
		return err
	}
	if err := files.Replace(out, text); err != nil {
		return err
	}
	app.PrintLines(a.Stderr, fmt.Sprintf("cotalctl: wrote %s for user %s, valid from %s to %s", out, claims.Subject,
		textfmt.Stamp(time.Unix(claims.NotBefore, 0)), textfmt.Stamp(time.Unix(claims.Expires, 0))))
	if c.Key == "" {
		a.Next("the holder adds its key with cotalctl cbqs creds --jwt %s --key holder.key", show.Word(out))
	} else {
		a.Next("nats -s %s --creds %s --inbox-prefix $CBQS_INBOX request $CBQS_DO.append.0 hello", c.server(a), show.Word(out))
	}
	_, err = fmt.Fprintf(a.Stdout, "CBQS_DO=%s\nCBQS_LIVE=%s\nCBQS_INBOX=%s\n", prefixes.Do, prefixes.Live, prefixes.Inbox)
	return err
}

// server is the URL of the directory's server, or a placeholder.
func (c *cbqsCredsCmd) server(a *app.App) string {
	if c.JWT == "" {
		if dir, err := minting.NewBriefMinter(a.Env(), c.Dir, c.Space); err == nil {
			if urls, _ := dir.Servers(); len(urls) > 0 {
				return urls[0]
			}
		}
	}
	return "URL"
}

func (c *cbqsCredsCmd) mint(a *app.App) ([]byte, error) {
	g, err := c.grant()
	if err != nil {
		return nil, err
	}
	s, err := c.snapshot(a.Ctx, g.StreamID)
	if err != nil {
		return nil, err
	}
	minted, err := cbqsd.MintGrant(a.Env(), minting.Request{Dir: c.Dir, Space: c.Space, KeyFile: c.Key}, g, s)
	switch refusal, refused := errors.AsType[*cbqs.Error](err); {
	case refused:
		return nil, exit.Refused(err, cbqsRefusalHint(refusal))
	case errors.Is(err, native.ErrTooLarge):
		return nil, exit.Refused(err, "use the WebSocket, or a grant for fewer lanes or for all")
	case errors.Is(err, native.ErrTooShort), errors.Is(err, native.ErrNoVerbs), errors.Is(err, native.ErrAdminKey):
		return nil, exit.Refused(err, "the stream's owner signs a new grant with cotalctl cbqs grant")
	case err != nil:
		return nil, err
	}
	fmt.Fprintf(a.Stderr, "cotalctl: note: the credential works only if space %s belongs to the stream's provider, %s\n", minted.Space, s.Stream.Provider)
	return minted.Text, nil
}

func (c *cbqsCredsCmd) join(a *app.App) ([]byte, error) {
	text, err := source.ReadFile(c.JWT)
	if err != nil {
		return nil, err
	}
	claims, _, err := readCBQSJWT(text)
	if err != nil {
		return nil, exit.Failed(fmt.Errorf("%s: %w", c.JWT, err), "the stream's provider writes it with cotalctl cbqs creds --grant")
	}
	key, err := keyfile.ReadKey(c.Key)
	if err != nil {
		return nil, exit.Failed(err, "name the holder's key with --key")
	}
	if user := keyfile.UserKey(cbqs.KeyOf(key)); user != claims.Subject {
		return nil, exit.Refused(fmt.Errorf("%s contains the key of %s, not %s", c.Key, user, claims.Subject), "name the holder's key with --key")
	}
	if a.Now().Unix() > claims.Expires {
		return nil, exit.Refused(fmt.Errorf("%s has expired", c.JWT), "ask for a new grant, and for its JWT")
	}
	seed, err := nkeys.EncodeSeed(nkeys.PrefixByteUser, key.Seed())
	if err != nil {
		return nil, err
	}
	token, _ := jwt.ParseDecoratedJWT(text) // already validated by readCBQSJWT
	return jwt.FormatUserConfig(token, seed)
}

// readCBQSJWT parses a grant's JWT. It rebuilds the prefixes from the parsed grant, so that a provider cannot inject text into a shell.
func readCBQSJWT(text []byte) (*jwt.UserClaims, native.Prefixes, error) {
	token, _ := jwt.ParseDecoratedJWT(text) // an empty token fails to decode below
	if claims, err := jwt.DecodeUserClaims(token); err == nil && len(claims.Pub.Allow) > 0 {
		if name, g, err := native.ParseSubject(claims.Pub.Allow[0]); err == nil && keyfile.UserKey(g.HolderKey) == claims.Subject {
			return claims, native.PrefixesOf(name, g), nil
		}
	}
	return nil, native.Prefixes{}, errors.New("the file contains no JWT for a grant")
}
