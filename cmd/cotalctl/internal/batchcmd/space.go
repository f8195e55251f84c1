package batchcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/mintcmd"
	"github.com/cotalctl/cotalctl/internal/cli/spacecmd"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/revoke"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/batch"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
	"github.com/cotalctl/cotalctl/internal/tool/secrets"
)

func (r *batchRun) fit() *space.FitRequest { return new(r.Before(r.app, "batch", r.servers)) }

// request returns a request for a space, on the batch's servers.
func (r *batchRun) request(name string) space.Request {
	req := space.On(r.servers, r.Dir, name)
	req.PlanOnly = r.Plan
	return req
}

// carryOut applies a line's change in the same way as the command does outside a batch.
func (r *batchRun) carryOut(l *batchLine, change *space.Change, err error) (changed bool, _ error) {
	changer := flags.PlanFlags{Plan: r.Plan}.Changer(r.app)
	if c, ok := l.cmd.(*spacecmd.ProvisionSpaceCmd); ok {
		changer.Consent = c.Consent()
	}
	if err == nil {
		err = changer.Repair(change)
	}
	if err != nil {
		return false, err
	}
	if !r.Plan {
		l.result.Servers = append([]string{}, change.Reached()...)
	}
	return change.Plan.Pending() > 0, nil
}

func (r *batchRun) provisionSpace(l *batchLine, c *spacecmd.ProvisionSpaceCmd) {
	changed := false
	req, err := c.Fill(r.request(l.result.Space))
	req.Creds, req.Fit = r.Creds, r.fit()
	if _, absent := os.Stat(r.Dir); err == nil && absent != nil { // a search for each of many spaces would be slow
		c.Name = l.result.Space
		err = r.app.Work.CheckFirst(r.app.Ctx, c.Start())
	}
	if err == nil {
		err = r.shared.Edit(func(env *space.Env) (*space.Space, error) { return space.Open(env, req, space.ToProvision) }, func(s *space.Space) error {
			change, err := jobs.Changer{PlanOnly: r.Plan, Replace: c.Replace}.Provisioning(r.app.Env(), s)
			changed, err = r.carryOut(l, change, err)
			return err
		})
	}
	r.finish(l, changed, err)
}

// holders runs the lines that provision or mint for principals and endpoints, in order, and then writes all credentials.
func (r *batchRun) holders(lines []*batchLine) {
	name := lines[0].result.Space
	var opened *space.Space
	open := sync.OnceValue(func() (err error) {
		req := r.request(name)
		req.Fit = r.fit()
		req.AskPlane = func(values map[string]any) error { return r.app.Plane.CheckNotOwned(r.app, r.Dir, name, values) }
		opened, err = r.shared.Holders(req)
		return err
	})
	files := &batchFiles{batchRun: r, mints: sync.OnceValues(func() (*minting.Batch, error) { return minting.OpenBatch(r.shared, r.Dir, name) })}
	for _, l := range lines {
		if r.skips(l) {
			continue
		}
		if c, ok := l.cmd.(*mintcmd.MintCmd); ok {
			files.mint(l, c)
		} else if err := open(); err != nil {
			r.finish(l, false, err)
		} else {
			change, err := space.ProvisionHolder(opened, l.cmd.(holderCmd).lifecycle, l.params)
			changed, err := r.carryOut(l, change, err)
			r.finish(l, changed, err)
		}
	}
	if opened != nil {
		opened.Close()
	}
	files.commit()
}

// batchFiles are the credentials of a step that are signed and not written yet.
type batchFiles struct {
	*batchRun
	mints  func() (*minting.Batch, error)
	lines  []*batchLine
	minted []*minting.Minted
}

func (f *batchFiles) mint(l *batchLine, c *mintcmd.MintCmd) {
	for _, needed := range l.needs {
		if needed != nil && !f.Plan && needed.result.Error != "" {
			l.result.Status, l.result.Error = batch.Skipped, fmt.Sprintf("this line needs line %d, which did not succeed", needed.pos.Line)
			f.report.Add(l.n, l.result)
			return
		}
	}
	l.result.Out = c.Out
	held := credential.ClaimsIn(c.Out)
	m, err := f.sign(l, c)
	if _, revoked := errors.AsType[*minting.RevokedError](err); revoked && f.endsLater(l, held.Subject, held.Name) {
		f.finish(l, false, nil)
		return
	}
	if err == nil && held != nil && !m.Kept {
		l.result.Replaced = held.Subject
	}
	if err != nil || f.Plan && !m.Kept {
		f.finish(l, true, err)
		return
	}
	f.lines, f.minted = append(f.lines, l), append(f.minted, m)
}

// endsLater reports whether another line of the batch file revokes this line's credential.
func (r *batchRun) endsLater(l *batchLine, user, name string) bool {
	return slices.ContainsFunc([]ending{{l.result.Space, "file", fileID(l.result.Out)}, {l.result.Space, "user", user}, {l.result.Space, "user", name}},
		func(e ending) bool { return r.ends[e] != 0 })
}

// isThere reports whether the line's input file exists.
func (r *batchRun) isThere(l *batchLine) bool {
	var file string
	switch c := l.cmd.(type) {
	case *mintcmd.MintCmd:
		file = c.Key
	case *mintcmd.RevokeCmd:
		file = c.User
	}
	_, err := os.Stat(file)
	return err == nil
}

func (f *batchFiles) sign(l *batchLine, c *mintcmd.MintCmd) (*minting.Minted, error) {
	mints, err := f.mints()
	if err = cmp.Or(err, flags.CheckReplaceable(c.Out), f.makeFolders(l)); err != nil {
		return nil, err
	}
	req := c.Request(f.servers, f.Dir, l.result.Space, l.params, c.Gate != 0)
	req.Fit = *f.fit()
	return mints.Mint(req)
}

func (r *batchRun) makeFolders(l *batchLine) error {
	for _, file := range l.outputs() {
		if r.Plan {
			break
		}
		if err := files.MkdirAll(filepath.Dir(file)); err != nil {
			return err
		}
	}
	return nil
}

func (f *batchFiles) commit() {
	if len(f.lines) == 0 {
		return
	}
	mints, _ := f.mints()
	written := mints.Commit(slices.DeleteFunc(slices.Clone(f.minted), func(m *minting.Minted) bool { return m.Kept }))
	errs := make([]error, len(f.lines))
	var contexts []files.File
	var of []int
	for i, m := range f.minted {
		if !m.Kept {
			errs[i], written = written[0], written[1:]
		}
		if errs[i] != nil || f.Plan {
			continue
		}
		c := f.lines[i].cmd.(*mintcmd.MintCmd)
		var text []byte
		if text, errs[i] = c.ContextFor(f.app, m, f.servers.TLS); text == nil {
			continue
		}
		if old, _ := source.ReadFile(c.ContextPath()); !bytes.Equal(old, text) {
			contexts, of = append(contexts, files.File{Path: c.ContextPath(), Data: text}), append(of, i)
		}
	}
	for n, err := range files.ReplaceAll(contexts) {
		errs[of[n]] = err
	}
	for i, l := range f.lines {
		if m := f.minted[i]; errs[i] == nil {
			l.result.User, l.result.Expires, l.result.Inbox = m.PublicKey, time.Unix(m.Expires, 0).UTC(), m.Inbox
			l.result.Tokens = slice.Map(l.params.IDs, func(pair string) string {
				name, id, _ := strings.Cut(pair, "=")
				return name + "=" + subject.Encode(id)
			})
		}
		f.finish(l, !f.minted[i].Kept, errs[i])
	}
}

// revoke revokes the users of all lines with one push per account.
func (r *batchRun) revoke(lines []*batchLine, account string) {
	all := make([]*revoke.Revocation, len(lines))
	for i, l := range lines {
		all[i] = &revoke.Revocation{User: l.cmd.(*mintcmd.RevokeCmd).User}
	}
	req := r.request(lines[0].result.Space)
	req.Creds, req.Detached = r.Creds, r.app.Work.State.Detached()
	var servers []string
	behind := false // the directory was up to date, but a server was not
	err := r.shared.Edit(func(env *space.Env) (*space.Space, error) {
		return space.Open(env, req, space.ToRevoke)
	}, func(s *space.Space) error {
		change, err := revoke.Users(s, all, account, r.StopOnError)
		if err := (flags.PlanFlags{Plan: r.Plan}).CarryOut(r.app, change, err); err != nil {
			return err
		}
		behind = change.Plan.Pending() > 0 && !slices.ContainsFunc(all, func(one *revoke.Revocation) bool { return one.Needed })
		if r.Plan {
			return nil
		}
		servers = append([]string{}, change.Reached()...)
		if r.Offline {
			return s.MissedServers()
		}
		return cmp.Or(s.MissedServers(), secrets.Prune(r.app.Ctx, r.Dir))
	})
	for i, l := range lines {
		l.result.Servers = servers
		r.finish(l, all[i].Needed || behind, cmp.Or(all[i].Err, err))
	}
}
