package spacecmd

import (
	"errors"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply/nsc"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// OperatorFlags name an operator that exists already.
type OperatorFlags struct {
	Operator    string `group:"Under your own operator:" help:"This operator of an nsc store. One of its keys is copied into the space directory." placeholder:"NAME"`
	OperatorKey string `group:"Under your own operator:" type:"path" help:"The seed of one of its signing keys, or its public SSH key if the ssh-agent holds it. Without --operator it needs --creds." placeholder:"FILE"`
	NscStore    string `group:"Under your own operator:" type:"path" help:"Directory of the operators. Default: the one that nsc uses." placeholder:"DIR"`
	NscKeys     string `group:"Under your own operator:" type:"path" help:"Key store. Default: the one that nsc uses." placeholder:"DIR"`
}

// operator returns the operator that the flags name, or nil. Its servers are remembered, because the directory has none of its own.
func (c *ProvisionSpaceCmd) operator(a *app.App) (*space.Operator, error) {
	switch {
	case c.Operator == "" && c.NscStore+c.NscKeys != "":
		return nil, exit.Usage(errors.New("--nsc-store and --nsc-keys need --operator"), "")
	case c.Operator == "" && c.OperatorKey == "":
		return nil, nil
	}
	o := &space.Operator{}
	if c.Operator != "" {
		stored, err := workspace.Target{NscStore: c.NscStore, NscKeys: c.NscKeys}.Search().Operator(c.Operator)
		if err != nil {
			return nil, err
		}
		if c.Creds == "" {
			if o.Login, err = stored.Login(a.Env().Minter()); err != nil {
				return nil, err
			}
		}
		if !c.NamesServers() && !c.Offline && a.Work.Known(a.Ctx) == "" {
			c.Server = strings.Join(stored.URLs(), ",")
		}
		o.JWT, o.Key, o.EditStore = stored.JWT, stored.Key, stored.EditSystem
		o.Store = workspace.Absolute(stored.Dir())
	}
	if c.OperatorKey != "" {
		o = withKeyFile(*o, c.OperatorKey)
	}
	a.Work.RemembersFirst = !c.Plan
	return o, nil
}

func withKeyFile(o space.Operator, file string) *space.Operator {
	o.KeyIsNamed = true
	o.Key = func(trusted *jwt.OperatorClaims, keys []string) (nkeys.KeyPair, error) {
		return nsc.KeyIn(file, trusted, keys)
	}
	return &o
}
