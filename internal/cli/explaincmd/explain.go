// Package explaincmd has the commands that say what is allowed: explain, who-can, users, diff and report.
package explaincmd

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/tool/manual"
)

type ExplainCmd struct {
	What []string `arg:"" optional:"" help:"An error (- is standard input), a call, a .creds file, a code or a page. Default: piped text, else the table of contents." placeholder:"ERROR|CALL|FILE|CODE|PAGE"`

	Tried       string            `help:"The call that ended in the error, such as 'kv get BUCKET KEY'." placeholder:"CALL"`
	Creds       string            `help:"Credential of the user who makes the call." placeholder:"FILE"`
	User        string            `help:"Name of that user among the files of --in." placeholder:"NAME"`
	In          []string          `help:"Server configuration, nsc store, policy or directory with the user or its account; repeatable." placeholder:"PATH" sep:"none"`
	Set         map[string]string `help:"Parameter, where --user names a profile; repeatable." placeholder:"k=v" mapsep:"none"`
	Client      string            `help:"Client that makes the call: go, go-legacy, cli or js. Default: go." placeholder:"NAME"`
	Queue       string            `help:"Queue group of the subscription." placeholder:"NAME"`
	InboxPrefix string            `help:"Inbox prefix that the client sets. Default: the one that the user may subscribe to." placeholder:"PREFIX"`
	borderFlags
	Live bool `help:"With --from and --to: ask the other JetStream. Otherwise --server alone does the same."`
	flags.TimeoutFlag
	//lint:ignore SA5008 kong reads each set
	flags.ConnectionFlags `set:"server_help=Log in there as the client does, with --creds or USER:PASSWORD@, and test each cause. The call is not made, and nothing is changed." set:"context_help=Log in with this context of the nats command."`
	flags.InputFlags
	flags.OutputFlag
}

func (ExplainCmd) Help() string {
	return app.ExamplesInSpace("cotalctl explain timeout --tried 'kv get sessions alice.cart'", "cotalctl explain kv get sessions alice.cart",
		"cotalctl explain alice.creds", "cotalctl explain A001", "cotalctl explain contract-format")
}

func (c *ExplainCmd) Run(a *app.App) error {
	need := flags.Reading(&c.Contract, flags.Each(c.What, flags.Each(c.In, &c.Creds)...)...)
	aboutFiles := c.namesUser() || len(c.In) > 0 || len(c.What) == 1 && isCredential(c.What[0])
	need.Alone = need.Alone || !aboutFiles || crossesBorder(a)
	return c.Use(a, need, c.run)
}

func crossesBorder(a *app.App) bool {
	return a.FirstGiven("from", "to", "domain", "api-prefix", "deliver", "long-acks", "nsc") != ""
}

// run decides whether the arguments are a call, a credential, an error or a page, and explains them.
func (c *ExplainCmd) run(a *app.App) error {
	if c.Live && !c.NamesServers() {
		return exit.Usage(errors.New("--live needs --server"), "name the server that the client connects to")
	}
	pages, err := manual.Read(docs.Files)
	if err != nil {
		return err
	}
	text := strings.Join(c.What, " ")
	switch words := c.callWords(); {
	case crossesBorder(a):
		return c.explainBorder(a)
	case words != nil:
		return c.explainCall(a, words)
	case len(c.What) == 1 && c.Creds == "" && pages.Cited(text) == nil && isCredential(text):
		c.Creds = text
		return c.explainUser(a)
	case c.asksAboutUser() && text == "" && c.Tried == "" && (!piped(a.Stdin) || c.Creds == "/dev/stdin" || slices.Contains(c.In, "/dev/stdin")):
		return c.explainUser(a)
	}
	return c.explainText(a, pages, text)
}

// explainText prints pages or explains an error.
func (c *ExplainCmd) explainText(a *app.App, pages manual.Manual, text string) error {
	switch err := refuseFor(a, "a page, or an error without --creds or --user", "set"); {
	case err != nil && !c.namesUser():
		return err
	case text == source.StdinPath || len(c.What) == 0 && piped(a.Stdin):
		return c.explainInput(a, pages)
	case c.Tried == "" && c.namesPages(pages):
		return c.explainWithoutError(a, pages)
	default:
		return c.explainError(a, strings.NewReader(text))
	}
}

// explainWithoutError handles input that is not an error text: it describes the user that the flags name, or prints manual pages.
func (c *ExplainCmd) explainWithoutError(a *app.App, pages manual.Manual) error {
	if c.asksAboutUser() && len(c.What) == 0 {
		return c.explainUser(a)
	}
	if err := refuseFor(a, "a page", userFlags...); err != nil {
		return err
	}
	return c.explainPages(a, pages)
}

func piped(stdin io.Reader) bool {
	w, isFile := stdin.(io.Writer)
	return stdin != nil && !(isFile && app.IsTerminal(w))
}

// explainInput explains the text on standard input. With empty input and no arguments, as in a script, it lists the pages.
func (c *ExplainCmd) explainInput(a *app.App, pages manual.Manual) error {
	text := bufio.NewReader(a.Stdin)
	if _, err := text.Peek(1); errors.Is(err, io.EOF) && len(c.What) == 0 && c.Tried == "" {
		return c.explainWithoutError(a, pages)
	}
	return c.explainError(a, text)
}

var (
	// errorWord matches the errors that are a single word: timeout, TimeoutError, NATS_NO_RESPONDERS, 503, 10059.
	errorWord = lazy.Regexp(`(?i)time_?d?_?out|error$|exception|violation|responders|expired$|revoked$|^nats_|^eof$|^\d{3,5}$|[\s:={]`)
	ruleCode  = lazy.Regexp(`^[A-Za-z]\d+$`)
)

// namesPages reports whether the words are meant as codes or page names, even if they are mistyped.
func (c *ExplainCmd) namesPages(pages manual.Manual) bool {
	return !slices.ContainsFunc(c.What, func(word string) bool { return pages.Cited(word) == nil && !ruleCode().MatchString(word) }) ||
		len(c.What) == 1 && !errorWord().MatchString(c.What[0]) && !c.NamesServers() ||
		ruleCode().MatchString(c.What[0]) && pages.Cited(c.What[0]) != nil
}

// refuseFor returns a usage error if one of the flags was given. what names the mode that does not use them.
func refuseFor(a *app.App, what string, flags ...string) error {
	return a.RefuseFlags("cannot be used with "+what, "leave it out; cotalctl explain --help has examples", flags...)
}
