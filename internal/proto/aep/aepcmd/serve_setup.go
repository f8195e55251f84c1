package aepcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	yamledit "github.com/cotalctl/cotalctl/internal/base/yamledit"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
)

// setup creates whatever aep serve lacks: the space, its broker and the logins file.
type setup struct {
	*AEPServeCmd
	*serve.Host
	name string // the space's name
}

// open adds the broker and the directory's keys to config. It waits while another process sets up the same directory.
func (s *setup) open(config *aepd.Config) error {
	if s.Keys != "" {
		return nil
	}
	return s.InTurn(func() error { return s.attempt(config) })
}

func (s *setup) attempt(config *aepd.Config) error {
	if err := s.findSpace(); err != nil {
		return err
	}
	dir, err := keydir.Open(s.Dir)
	if err != nil {
		return err
	}
	config.Signers = aepd.DirSigners(dir)
	if !s.NamesServers() {
		if config.Server, err = s.FindBroker(dir, serve.BrokerFlags{DirFlag: s.DirFlag, Listen: serve.BrokerAddress(s.Broker, s.Listen)}); err != nil {
			return err
		}
		if err := s.provision(config.Server); err != nil { // the first run may have been interrupted
			return err
		}
	} else {
		s.KeepSystem(s.Dir, config.Server, config.Options)
	}
	if !s.lacksLogins() {
		return nil
	}
	return s.Locked(s.Dir, s.writeFirstLogins)
}

func (s *setup) lacksLogins() bool {
	_, err := os.Lstat(aepLoginsFile)
	return s.Logins == "" && errors.Is(err, fs.ErrNotExist)
}

// findSpace chooses the space's name, and provisions the space if the directory has no record of it.
func (s *setup) findSpace() error {
	names, err := record.SpacesIn(s.Dir)
	if err != nil {
		return err
	}
	if s.name = cmp.Or(s.Space, "main"); !s.lacksLogins() {
		rules, err := s.file().Load(s.App)
		if err != nil {
			return err
		}
		if err := aepd.CheckContract(rules.Contract); err != nil {
			return err
		}
		s.name = rules.Space
	} else if s.Space == "" && len(names) == 1 {
		s.name = names[0]
	}
	switch record, err := record.Read(s.Dir, s.name); {
	case err != nil:
		return err
	case record.Contract == "" && s.NamesServers():
		return exit.Failed(fmt.Errorf("%s has no space %s", show.Path(s.Dir), s.name),
			"name the directory that the servers trust with --dir, or give --keys; see cotalctl explain aep/serve")
	case record.Contract == "":
		return s.provision("")
	case record.Contract != aepd.Contract && s.lacksLogins():
		return exit.Refused(fmt.Errorf("space %s of %s has the contract %s", s.name, show.Path(s.Dir), record.Contract),
			"run it in another folder, or name a new space with --space")
	}
	return nil
}

// smallestLog is the least that the event log keeps unless the user says otherwise, in bytes.
const smallestLog = 32 << 20

// provision creates or completes the space. If the disk is too small on the first start, it retries with a smaller event log. Later starts
// never shrink the log, which could drop events.
func (s *setup) provision(server string) error {
	request := space.Request{Dir: s.Dir, Name: s.name, Server: server, Timeout: serve.Wait, Limits: s.Limits(),
		Choice: record.Choice{Default: aepd.Contract}}
	err := serve.ProvisionQuietly(s.App, request)
	for size := int64(2 << 30); provision.NoRoom(err) && s.MaxBytes == 0 && s.lacksLogins() && size >= smallestLog; size /= 4 {
		request.Limits.MaxBytes = size
		if err = serve.ProvisionQuietly(s.App, request); err == nil {
			fmt.Fprintf(s.App.Stderr, "cotalctl: the disk is small, so the log keeps %dMiB of events; --max-bytes changes that\n", size>>20)
		}
	}
	return err
}

// writeFirstLogins writes the default tokens, then the logins file. After an interruption, the next run makes new tokens.
func (s *setup) writeFirstLogins() (err error) {
	if !s.lacksLogins() { // another instance was quicker
		return nil
	}
	text := aepd.EmptyLogins(s.name)
	for _, l := range aepd.FirstLogins() {
		var token string
		if text, token, err = l.AddTo(text); err != nil {
			return err
		}
		if err := writeToken(tokenFileOf(aepLoginsFile, l.Name), token, nil); err != nil {
			return err
		}
	}
	if err := yamledit.Save(aepLoginsFile, nil, text); err != nil {
		return err
	}
	fmt.Fprintf(s.App.Stderr, "cotalctl: wrote %s; agent.token may send events, admin.token may do everything\n", aepLoginsFile)
	return nil
}
