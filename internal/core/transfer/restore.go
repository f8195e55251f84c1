package transfer

import (
	"cmp"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
)

// ImportRequest says where to restore a backup. Replicas 0 keeps the backup's numbers.
type ImportRequest struct {
	space.Request
	Mark        string // the Away mark during the import; defaults to "it is being restored"
	StayBlocked bool   // the caller ends the import with [Unblock]

	EndCredentials bool // revoke everything that was issued before the restore
	Unplaced       bool // restore the streams without their placements
	Remembered     bool // the user has not named the request's Server
}

// importer restores a space from a backup.
type importer struct {
	contents
	space  *space.Space
	want   ImportRequest
	backup *backup.Reader // nil in [FitsOn]

	// What the restore has found out. Only [importer.plan] sets these fields.
	progress *keydir.Restoring // the content of restoring.json, which lets a later run continue
	resumed  bool              // an earlier run has touched the streams
	spare    map[string]int64  // how far the restore may raise each account's limits on storage; nil on a cluster, which takes any limit
}

// Import verifies an unlocked backup and plans to restore its space. Running it again resumes a killed restore. The returned function
// unlocks the directory.
func Import(env *space.Env, req ImportRequest, r *backup.Reader) (*space.Change, func(), error) {
	s, c, err := spaceOfBackup(env, req.Request, r)
	if err != nil {
		return nil, nil, err
	}
	s.Request.Away = true // checkDirectory checks the mark
	i := &importer{space: s, want: req, backup: r, contents: c}
	plan, err := i.plan()
	if err != nil {
		s.Close()
		return nil, nil, err
	}
	return s.NewChange(plan, func() error {
		if err := s.LogFitness(plan); err != nil {
			return err
		}
		return i.apply()
	}), s.Close, nil
}

// plan checks the directory and then the servers, and returns the steps of the restore. It changes no server.
func (i *importer) plan() (_ *provision.Plan, err error) {
	s := i.space
	s.Info.Replicas = cmp.Or(s.Request.Replicas, s.Info.Replicas)
	if i.Streams, err = adaptStreams(s, i.want, i.Streams); err != nil {
		return nil, err
	}
	if err := target.InTurn(i.checkDirMade, i.checkEmbedded, s.OpenDir); err != nil {
		return nil, err
	}
	if i.progress, i.resumed, err = i.checkDirectory(); err != nil {
		return nil, err
	}
	if i.progress.Keep {
		if s.Loaded, i.Streams, err = i.withOwnContract(*i.progress.Before); err != nil {
			return nil, err
		}
	}
	i.noteExpired()
	if err := target.InTurn(i.connect, i.checkOthers, i.checkPushes, i.checkAccounts); err != nil {
		return nil, err
	}
	if i.spare, err = i.checkServers(); err != nil {
		return nil, err
	}
	if err := target.InTurn(i.checkSystemKeys, i.notePlaneSteps); err != nil {
		return nil, err
	}
	i.noteCallout()
	return i.steps(), nil
}

// Prepare makes the directory for a restore, so that stock servers can be started on its configuration. With [space.Under], it joins
// servers that run already. It restores nothing.
func Prepare(env *space.Env, req space.Request, r *backup.Reader) error {
	s, _, err := spaceOfBackup(env, req, r)
	if err != nil {
		return err
	}
	defer s.Close()
	if _, err := space.Join(s); err != nil {
		return err
	}
	return target.InTurn(s.OpenDir, s.WriteConfig)
}

// checkDirMade is [space.CheckDirMade] with another hint, and for a plan too.
func (i *importer) checkDirMade() error {
	if i.space.Request.Server == "" || !record.IsVacant(i.space.Request.Dir) {
		return nil
	}
	return exit.Failed(space.ErrNoKeys(i.space.Request), "name its directory with --dir; for a new one, run this with --prepare in place of --server, "+
		"and start the servers on the output of cotalctl broker config; under your own operator, add --prepare, --operator-key and --creds")
}

// checkEmbedded refuses replicas without a cluster. It can tell that for a new directory before that is made.
func (i *importer) checkEmbedded() error {
	embedded := i.space.Servers.Broker != nil || i.space.Request.Server == "" && record.IsVacant(i.space.Request.Dir)
	if !embedded || i.space.Info.Replicas <= 1 {
		return nil
	}
	return exit.Usage(fmt.Errorf("space %s needs %d replicas, but no server runs on %s", i.space.Name, i.space.Info.Replicas, show.Path(i.space.Request.Dir)),
		"name the servers of a cluster with --server URL[,URL…], or restore with --replicas 1")
}

// connect finds the broker, runs the doctor, and counts the servers, which must all refuse clients of the space during the restore.
func (i *importer) connect() error {
	if i.space.Dir == nil {
		return nil
	}
	v := &i.space.Servers
	check := func() error { return i.space.Check(condition.Restore) }
	return target.InTurn(i.space.Start, i.checkEmbedded, i.space.CheckFitness, check, v.CheckAccess, v.LinkAll, v.Missed)
}
