package policycmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"text/tabwriter"
	"time"

	shipped "github.com/cotalctl/cotalctl/fixtures"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/mint/fixtures"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/spaces"
)

type FixturesCmd struct {
	Verify fixturesVerifyCmd `cmd:"" next:"fixtures update" help:"Rebuild the fixtures of a contract and compare a directory with them, to the byte."`
	Update fixturesUpdateCmd `cmd:"" next:"fixtures verify" help:"Write the fixtures of a contract to a directory."`
}

// fixturesFlags select the contract, the directory and the clock of the fixtures.
type fixturesFlags struct {
	Env      string     `help:"Environment of a policy." placeholder:"NAME"`
	Path     string     `arg:"" optional:"" default:"./fixtures/jwt" help:"Directory of the fixtures. Default: ./fixtures/jwt." type:"path"`
	Contract string     `default:"cotal-v0.5" help:"Contract: an embedded name, a policy file or a directory. Default: cotal-v0.5." placeholder:"NAME|FILE|DIR"`
	Now      *time.Time `help:"Use this as the current time; not before the date of the fixtures. Default: the clock." format:"2006-01-02T15:04:05Z07:00" placeholder:"TIME"`
}

// build makes the fixtures of the contract.
func (f fixturesFlags) build(a *app.App) (*fixtures.Set, error) {
	ct, err := record.LoadIn(f.Contract, f.Env)
	if err != nil {
		return nil, err
	}
	now := a.Now()
	if f.Now != nil {
		now = *f.Now
	}
	if err := fixtures.CheckClock(ct, now); err != nil {
		return nil, exit.Refused(err, "")
	}
	set, err := fixtures.Build(ct)
	if err != nil {
		return nil, refusedByContract(err)
	}
	return set, nil
}

// refusedByContract gives exit code 3 to fixtures that differ from their declaration. Other errors, such as a contract without fixtures,
// keep code 1.
func refusedByContract(err error) error {
	if _, ok := errors.AsType[problem.Problems](err); ok {
		return exit.Refused(err, "")
	}
	return err
}

type fixturesVerifyCmd struct {
	fixturesFlags
	flags.OutputFlag
}

func (fixturesVerifyCmd) Help() string {
	return app.Examples("cotalctl fixtures verify") + "\n\n" +
		"Exit 3 if a file differs, is missing or does not belong there, or if the clock is before the date of the fixtures. " +
		"If no directory is named and ./fixtures/jwt does not exist, it verifies the copy inside cotalctl."
}

func (c *fixturesVerifyCmd) Run(a *app.App) error {
	set, err := c.build(a)
	if err != nil {
		return err
	}
	name := show.Path(c.Path)
	problems, err := set.Verify(name)
	if c.installed(a, err) {
		var files fs.FS
		if files, err = shipped.JWT(); err == nil {
			name = shippedFixtures
			problems, err = set.VerifyFiles(files, name)
		}
	}
	if err != nil {
		return exit.Failed(err, "name the directory of the fixtures, or make it with cotalctl fixtures update")
	}
	if c.JSON() {
		doc := fixturesDocument(set)
		doc.Compared = name
		err = app.WriteJSON(a.Stdout, doc)
	} else {
		err = errors.Join(printFixtures(a.Stdout, set), printCompared(app.Escaped{To: a.Stdout}, name, set, problems))
	}
	if err != nil || len(problems) == 0 {
		return err
	}
	return exit.Refused(problems.Err(), "")
}

// shippedFixtures names the embedded fixtures in messages.
const shippedFixtures = "the copy inside cotalctl"

// installed reports whether to verify the embedded fixtures: the contract is the default, no directory was named, and the default directory
// of a checkout is missing.
func (c *fixturesVerifyCmd) installed(a *app.App, err error) bool {
	return errors.Is(err, fs.ErrNotExist) && !a.Given["[<path>]"] && c.Contract == spaces.DefaultContract
}

// printCompared prints the verdict. The table above it is the same whether or not the files differ.
func printCompared(w io.Writer, dir string, set *fixtures.Set, problems problem.Problems) error {
	if len(problems) == 0 {
		_, err := fmt.Fprintf(w, "%s: all %d files match the contract\n", dir, len(set.Files))
		return err
	}
	_, err := fmt.Fprintf(w, "%s: failed; files that differ, are missing or do not belong: %d\n", dir, len(problems))
	return err
}

type fixturesUpdateCmd struct {
	fixturesFlags
}

func (fixturesUpdateCmd) Help() string {
	return app.Examples("cotalctl fixtures update jwt") + "\n\n" +
		"Only files that differ are written, each atomically. A directory that holds anything but fixtures is refused."
}

func (c *fixturesUpdateCmd) Run(a *app.App) error {
	set, err := c.build(a)
	if err != nil {
		return err
	}
	changed, err := set.Write(show.Path(c.Path))
	if _, ok := errors.AsType[*problem.Problem](err); ok {
		return exit.Refused(err, "")
	}
	if err != nil {
		return err
	}
	app.PrintLines(a.Stdout, fmt.Sprintf("%s: %d fixtures of %s, %d files, %d changed", show.Path(c.Path),
		len(set.Credentials)+len(set.Messages), set.Contract.Name, len(set.Files), changed))
	return nil
}

// fixtureRow is a credential in cotalctl/fixtures/v1.
type fixtureRow struct {
	Name         string `json:"name"`
	JWTBytes     int    `json:"jwt_bytes"`
	ConnectBytes int    `json:"connect_bytes"`
	SHA256       string `json:"sha256"` // hash of the JWT, or of the claims if no JWT is written
	Gate         int    `json:"gate"`
	OK           bool   `json:"ok"`      // true if the credential fits the gate
	Refused      bool   `json:"refused"` // the gate refuses the credential, as the fixture declares
	Sealed       bool   `json:"sealed"`  // true if the credential fits the gate but its profile is never minted
	Profile      string `json:"profile"`
	Topology     string `json:"topology"`
	Account      string `json:"account"`
	Cite         string `json:"cite"`
}

// messageRow is a message in cotalctl/fixtures/v1.
type messageRow struct {
	Name   string `json:"name"`
	Bytes  int    `json:"bytes"` // headers included
	SHA256 string `json:"sha256"`
	Cite   string `json:"cite"`
}

type fixturesDoc struct {
	Schema         string       `json:"schema"`
	Contract       string       `json:"contract"`
	Fixtures       []fixtureRow `json:"fixtures"`
	Messages       []messageRow `json:"messages"`
	Compared       string       `json:"compared"` // the directory that was compared, or the copy inside the command
	LargestConnect int          `json:"largest_connect"`
	Margin         int          `json:"margin"`
	Required       int          `json:"required_max_control_line"`
	LargestMessage int          `json:"largest_message"`
	MaxPayload     int          `json:"required_max_payload"`
}

func fixturesDocument(s *fixtures.Set) fixturesDoc {
	doc := fixturesDoc{Schema: "cotalctl/fixtures/v1", Contract: s.Contract.Name, Fixtures: []fixtureRow{}, Messages: []messageRow{},
		LargestConnect: s.LargestConnect(), Margin: s.Contract.Broker.Margin, Required: s.RequiredControlLine(),
		LargestMessage: s.LargestPayload(), MaxPayload: max(s.LargestPayload(), s.Contract.Broker.MaxPayload)}
	for _, c := range s.Credentials {
		doc.Fixtures = append(doc.Fixtures, fixtureRow{Name: c.Name, JWTBytes: c.JWTBytes, ConnectBytes: c.ConnectBytes, SHA256: c.SHA256,
			Gate: c.Request.Gate, OK: c.OK, Refused: !c.OK, Sealed: c.Sealed(), Profile: c.Request.Profile.Name, Topology: c.Topology,
			Account: c.Account, Cite: c.Cite})
	}
	for _, m := range s.Messages {
		doc.Messages = append(doc.Messages, messageRow{m.Name, len(m.Data), m.SHA256, m.Cite})
	}
	return doc
}

func printFixtures(w io.Writer, s *fixtures.Set) error {
	doc := fixturesDocument(s)
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(tw, "FIXTURE\tJWT\tCONNECT\tGATE\t\n")
	for _, c := range s.Credentials {
		fmt.Fprintf(tw, "%s\t%d\t%d\t%d\t%s\n", c.Name, c.JWTBytes, c.ConnectBytes, c.Request.Gate, c.State())
	}
	for _, m := range doc.Messages {
		fmt.Fprintf(tw, "%s\t%d\t\t\tmessage\n", m.Name, m.Bytes)
	}
	if err := tw.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "%d fixtures of %s; largest CONNECT %d bytes, margin %d: max_control_line at least %d\n",
		len(doc.Fixtures)+len(doc.Messages), doc.Contract, doc.LargestConnect, doc.Margin, doc.Required)
	return err
}
