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
	Mark        string // the migrating mark during the restore (see [SetMigrating]); defaults to "it is being restored"
	StayBlocked bool   // the caller finishes the restore with [Unblock]

	EndCredentials bool // revoke everything that was issued before the restore
	Unplaced       bool // restore the streams without their placements
	Remembered     bool // Server comes from an earlier run: the user did not name it
}

// importer restores a space from a backup.
type importer struct {
	contents
	space  *space.Space
	want   ImportRequest
	backup *backup.Reader // nil in [FitsOn]

	// What the restore has found out. Only [importer.plan] sets these fields.
	progress *keydir.Restoring // the content of restoring.json, which lets a later run continue
	resumed  bool              // an earlier run has begun to change the streams
	spare    map[string]int64  // by storage limit: the bytes that the restore may add for each account; nil on a cluster, which takes any limit
}

// Import verifies an unlocked backup and plans to restore its space, or to resume a killed restore. The returned function unlocks the directory.
func Import(env *space.Env, req ImportRequest, r *backup.Reader) (*space.Change, func(), error) {
	s, c, err := spaceOfBackup(env, req.Request, r)
	if err != nil {
		return nil, nil, err
	}
	s.Request.Away = true // open the space even if it is marked as migrating: checkDirectory checks the mark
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
	if i.progress.Keep { // the directory has the space already, with the record Before, and its version wins over the backup's
		if s.Loaded, i.Streams, err = i.withDirectoryContract(*i.progress.Before); err != nil {
			return nil, err
		}
	}
	i.noteExpired()
	if err := target.InTurn(i.connect, i.checkOtherBrokers, i.checkPushes, i.checkAccounts); err != nil {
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

// Prepare makes the directory for a restore, so that stock servers can be started on its configuration. If the request names an external
// operator ([space.Under]), [space.Join] puts the directory under that operator, whose servers run already. Prepare restores nothing.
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

// checkDirMade refuses --server for a directory that does not exist yet. Unlike [space.CheckDirMade], it also refuses a plan.
func (i *importer) checkDirMade() error {
	if i.space.Request.Server == "" || !record.IsVacant(i.space.Request.Dir) {
		return nil
	}
	return exit.Failed(space.ErrNoKeys(i.space.Request), "name its directory with --dir; for a new one, run this with --prepare in place of --server, "+
		"and start the servers on the output of cotalctl broker config; under your own operator, add --prepare, --operator-key and --creds")
}

// checkEmbedded refuses more than one replica on the embedded server. It also works before a new directory is made.
func (i *importer) checkEmbedded() error {
	s := i.space
	embedded := s.Servers.Broker != nil || (s.Request.Server == "" && record.IsVacant(s.Request.Dir))
	if !embedded || s.Info.Replicas <= 1 {
		return nil
	}
	return exit.Usage(fmt.Errorf("space %s needs %d replicas, but no server runs on %s", s.Name, s.Info.Replicas, show.Path(s.Request.Dir)),
		"name the servers of a cluster with --server URL[,URL…], or restore with --replicas 1")
}

// connect finds or starts the broker, and runs the doctor. It fails if a server is missing, because every server must block the space's clients.
func (i *importer) connect() error {
	if i.space.Dir == nil { // only a plan for a new directory has none
		return nil
	}
	s, servers := i.space, &i.space.Servers
	check := func() error { return s.Check(condition.Restore) }
	agree := func() error { return space.CheckAgreement(s) }
	// checkEmbedded runs again, because only Start finds out whether an existing directory needs the embedded server.
	return target.InTurn(s.Start, i.checkEmbedded, s.CheckFitness, agree, check, servers.CheckAccess, servers.LinkAll, servers.CheckAllReached)
}
