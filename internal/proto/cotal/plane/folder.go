package plane

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
)

// Files in the plane's folder, in addition to those that callout provision writes.
const (
	loginsName   = "logins.yaml"
	keySetName   = "jwks.json"
	exchangeName = "exchange.json"
)

// path names a file in the plane's folder.
func (s *Server) path(name string) string { return folderPath(s.space, name) }

func folderPath(r *servicehandle.Resident, name string) string {
	return filepath.Join(r.Dir.Path(), "spaces", r.Name, "plane", name)
}

// prepareFolder writes the keys and the logins file. At the first start it also provisions the callout, then marks the space as having a plane.
func (s *Server) prepareFolder(ctx context.Context) (err error) {
	var before keydir.SpaceInfo
	write := func(info *keydir.SpaceInfo) error { before = *info; return s.writeFiles() }
	if err := s.inTurn(ctx, func(ctx context.Context) error { return s.space.Edit(ctx, write) }); err != nil {
		return err
	}
	first, err := s.readRules(s.space)
	if err != nil {
		return err
	}
	s.edition.Store(first)
	if hasOtherCallout(s.space, before) {
		return exit.Refused(fmt.Errorf("space %s has a callout, and the plane does not have its keys", s.space.Name),
			"replace it, which disconnects its logins: "+s.provisionCommand()+" --rotate")
	}
	s.warnUnledgered(before)
	if before.Plane {
		return s.extendCallout(ctx)
	}
	if err := s.inTurn(ctx, s.provisionCallout); err != nil {
		return err
	}
	if err := s.inTurn(ctx, func(ctx context.Context) error { return Enable(ctx, s.space) }); err != nil {
		return err
	}
	s.log.Info("from now on only the plane issues credentials to principals", "space", s.space.Name)
	return nil
}

// inTurn serializes edits of the directory among the planes of one process. Unlike the directory's lock, this wait has no timeout.
func (s *Server) inTurn(ctx context.Context, edit func(context.Context) error) error {
	if shared := s.config.Shared; shared != nil {
		select {
		case shared.editing <- struct{}{}:
			defer func() { <-shared.editing }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return edit(ctx)
}

func (s *Server) writeFiles() (err error) {
	if err := files.MkdirAll(s.path("")); err != nil {
		return err
	}
	if s.keys, err = loadKeys(s.path(exchangeName)); err != nil {
		return err
	}
	gap, err := s.space.Dir.Gap(s.space.Name)
	if err != nil {
		return err
	}
	s.keys.ended = gap.Ended
	if s.keySet, err = s.keys.keySet(); err != nil {
		return err
	}
	if err := files.Replace(s.path(keySetName), s.keySet); err != nil {
		return err
	}
	return files.Replace(s.path(loginsName), loginsFile(s.space.Contract, s.space.Topology, s.space.Name, s.url))
}

func (s *Server) provisionCallout(ctx context.Context) error {
	env, at := s.config.Env, s.config.Space
	rollout, err := spacedir.Target{Dir: at.Dir}.PlanCallout(calloutsetup.Request{
		Request: target.Request{Policy: s.issuing().rules.Contract, Out: target.Out(s.path("")), Server: at.Server, Options: at.Options,
			Timeout: at.Timeout, Context: ctx, Now: env.Now, Rand: env.Rand, Notes: env.Notes},
		Space: s.space.Name, Topology: s.issuing().rules.Topology, Accounts: s.issuing().rules.Accounts()})
	if err != nil {
		return err
	}
	defer rollout.Close()
	return target.InTurn(rollout.Apply, rollout.Conclude)
}

// extendCallout provisions the callout if it is unfinished or lacks a signer for an account. That is the case after "plane enable", and for
// an older callout that cannot yet admit the services to the account authority.
func (s *Server) extendCallout(ctx context.Context) error {
	record, err := s.space.Dir.Callout(s.space.Name)
	if err != nil || !record.Unfinished && !slices.ContainsFunc(s.issuing().rules.Accounts(), func(name string) bool { return record.Signers[name] == "" }) {
		return err
	}
	return s.inTurn(ctx, s.provisionCallout)
}

// provisionCommand returns the command that rewrites the callout's files, for use in hints.
func (s *Server) provisionCommand() string {
	return fmt.Sprintf("cotalctl callout provision %s --out %s --dir %s",
		show.Arg(s.path(loginsName)), show.Arg(s.path("")), show.Arg(s.space.Dir.Path()))
}

// readCalloutFiles reads the callout's keys and sentinel. It validates the sentinel, because the exchange hands it to every client.
func (s *Server) readCalloutFiles() (*calloutkeys.Keys, []byte, error) {
	secrets, err := calloutkeys.Read(s.path(calloutkeys.KeysFile))
	if err != nil { // replace the hint, which is meant for callout serve
		return nil, nil, exit.Failed(errors.New(err.Error()), "restore it, or remove it and run "+s.provisionCommand()+" --rotate")
	}
	sentinel, err := source.ReadFile(s.path(calloutkeys.SentinelFile))
	if err == nil {
		_, err = mint.ReadCreds(sentinel)
	}
	if err != nil {
		return nil, nil, exit.Failed(fmt.Errorf("%s is unusable: %v", show.Path(s.path(calloutkeys.SentinelFile)), err),
			"restore it, or run "+s.provisionCommand())
	}
	return secrets, sentinel, nil
}
