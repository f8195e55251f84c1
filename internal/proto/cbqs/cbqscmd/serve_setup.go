package cbqscmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/refchain"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqsd"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// setup creates whatever cbqs serve lacks: the space, its NATS server, and the parts of a trial.
type setup struct {
	*cbqsServeCmd
	*serve.Host
	trial    bool
	chain    *refchain.Server // nil unless it runs in this process
	chainURL string
}

// open adds the servers and, in a trial, the chain and keys to config.
func (s *setup) open(config *cbqsd.Config) error {
	servers, err := s.Reach(s.App, s.Dir, workspace.Named, flags.WaitFlag(serve.Wait))
	if err != nil {
		return err
	}
	if s.Creds != "" {
		config.Servers, err = s.fromFiles(servers)
	} else {
		err = s.InTurn(func() error { return s.fromDir(servers, config) })
	}
	if s.SkipDoctor != "" {
		config.Servers.Check = nil
		config.Log.Warn("the servers are not checked for sync_interval: always; without it a power cut loses acknowledged records", "reason", s.SkipDoctor)
	}
	config.Became = func(i *cbqsd.Instance, role cbqsd.Role) error {
		if s.trial && role == cbqsd.Writer {
			if err := s.provide(config, i.Endpoint); err != nil {
				return err
			}
			defer s.suggest()
		}
		fmt.Fprintf(s.App.Stdout, "%s of space %s on %s\n", role, config.Servers.Space, i.Endpoint)
		s.started()
		return nil
	}
	return err
}

func (s *setup) fromFiles(servers connect.Servers) (cbqsd.Servers, error) {
	c, _, err := record.Choice{Contract: cbqsd.Contract}.Load(record.Record{})
	return cbqsd.FromFiles(cbqsd.Files{Server: servers.URLs, Space: cmp.Or(s.Space, "main"), Options: servers.Options, Contract: c,
		Plugin: map[string]string{"store": s.Creds, "front": s.FrontCreds}, Doctor: s.DoctorCreds}), err
}

func (s *setup) fromDir(servers connect.Servers, config *cbqsd.Config) error {
	request := space.On(servers, s.Dir, "")
	request.Choice = record.Choice{Default: cbqsd.Contract}
	if err := s.findSpace(&request); err != nil {
		return err
	}
	dir, err := keydir.Open(s.Dir)
	if err != nil {
		return err
	}
	if !s.NamesServers() {
		if request.Server, err = s.FindBroker(dir, serve.BrokerFlags{DirFlag: s.DirFlag, Listen: serve.BrokerAddress(s.Broker, s.Listen)}); err != nil {
			return err
		}
		if s.Embedded == nil {
			go s.Watch(request.Server)
		}
		if err := serve.ProvisionQuietly(s.App, request); err != nil { // the first run may have been interrupted
			return err
		}
	} else {
		s.KeepSystem(s.Dir, request.Server, request.Options)
	}
	request.Timeout = 5 * time.Second
	resident, err := servicehandle.Open(s.App.Env(), request)
	if err != nil {
		return err
	}
	if config.Servers = cbqsd.FromDir(resident); !s.trial {
		return nil
	}
	return s.Locked(s.Dir, func() error { return s.openTrial(config) })
}

// findSpace chooses the space's name, and provisions the space if the directory has no record of it.
func (s *setup) findSpace(request *space.Request) error {
	names, err := record.SpacesIn(s.Dir)
	if err != nil {
		return err
	}
	if s.Space == "" && len(names) == 1 {
		s.Space = names[0]
	}
	s.Space = cmp.Or(s.Space, "main") // it stays when the setup restarts, whatever spaces the directory has by then
	request.Name = s.Space
	switch record, err := record.Read(s.Dir, request.Name); {
	case err != nil:
		return err
	case record.Contract == "" && s.NamesServers():
		return exit.Failed(fmt.Errorf("%s has no space %s", show.Path(s.Dir), request.Name),
			"name the directory that the servers trust with --dir, or give --creds; see cotalctl explain cbqs/serve")
	case record.Contract == "":
		return serve.ProvisionQuietly(s.App, *request)
	case record.Contract != cbqsd.Contract:
		return exit.Refused(fmt.Errorf("space %s of %s has the contract %s, not %s", request.Name, show.Path(s.Dir), record.Contract, cbqsd.Contract),
			"run it in another folder, or name a new space with --space")
	}
	return nil
}
