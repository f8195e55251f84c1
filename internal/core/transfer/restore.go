package transfer

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
	"github.com/cotalctl/cotalctl/matrix"
)

// ImportRequest says where to restore a backup. Replicas 0 keeps the backup's numbers.
type ImportRequest struct {
	space.Request
	Mark     string // the Away mark during the import; defaults to "it is being restored"
	StayShut bool   // the caller ends the import with Reopen

	EndCredentials bool // revoke everything that was issued before the restore
	Unplaced       bool // restore the streams without their placements
	Remembered     bool // the user has not named the request's Server
}

// importer is a space that is being restored from a backup.
type importer struct {
	space *space.Space
	contents
	want     ImportRequest
	backup   *backup.Reader
	progress *keydir.Restoring
	resumed  bool // an earlier run has touched the streams
}

// Import verifies an unlocked backup and plans to restore its space. Running it again resumes a killed restore. The returned function
// unlocks the directory.
func Import(env *space.Env, req ImportRequest, r *backup.Reader) (*space.Change, func(), error) {
	s := space.NewSpace(env, req.Request, space.ToRestore)
	s.Name = r.Manifest.Space
	s.Request.Away = true // checkDirectory checks the mark
	i := &importer{space: s, want: req, backup: r}
	if err := target.InTurn(i.read, i.loadContract, i.setReplicas, i.dropPlacements, i.checkDirMade, i.checkEmbedded, s.OpenDir,
		i.checkDirectory, i.followWinner, i.noteExpired, i.connect, i.checkOthers, i.checkPushes, i.checkAccounts,
		i.checkServers, i.checkSystemKeys, i.notePlaneSteps, i.noteCallout); err != nil {
		s.Close()
		return nil, nil, err
	}
	plan := i.plan()
	return s.NewChange(plan, func() error {
		if err := s.LogFitness(plan); err != nil {
			return err
		}
		return i.apply()
	}), s.Close, nil
}

// Prepare makes the directory for a restore, so that stock servers can be started on its configuration. With [Under], it joins
// servers that run already. It restores nothing.
func Prepare(env *space.Env, req space.Request, r *backup.Reader) error {
	s := space.NewSpace(env, req, space.ToRestore)
	defer s.Close()
	s.Name = r.Manifest.Space
	i := &importer{space: s, backup: r}
	return target.InTurn(i.read, i.loadContract, s.Join, s.OpenDir, s.WriteConfig)
}

// read verifies the backup and decodes its contents part.
func (i *importer) read() error {
	if i.space.Request.Name != "" && i.space.Request.Name != i.space.Name {
		return exit.Refused(fmt.Errorf("the backup is of space %q, not %q", i.space.Name, i.space.Request.Name), "a space cannot be renamed: its credentials and subjects contain the name")
	}
	if err := i.backup.Verify(i.space.Env.Context); err != nil {
		return err
	}
	part, err := i.backup.Part(i.space.Env.Context, contentsPart)
	if err != nil {
		return err
	}
	defer part.Close()
	dec := json.NewDecoder(io.LimitReader(part, maxContents))
	dec.DisallowUnknownFields()
	if err = dec.Decode(&i.contents); err == nil && i.Bundle == nil {
		err = errors.New("it contains no space")
	}
	if err == nil {
		err = i.Bundle.Check(i.space.Name)
	}
	if err != nil {
		return exit.Refused(fmt.Errorf("backup %s: %w", i.backup.Manifest.ID, err), "restore it with the release that made it")
	}
	i.space.Info = i.Bundle.Info
	return cmp.Or(i.Bundle.SignersReady(), i.excludeKeys())
}

// excludeKeys keeps the directory from drawing a key of the agent that the backup's space has used.
func (i *importer) excludeKeys() error {
	env := *i.space.Env
	offer := space.AgentOffer(&env)
	if len(i.backup.Manifest.InAgent) > 0 && offer.Empty() && record.IsVacant(i.space.Request.Dir) {
		fmt.Fprintln(env.Notes, "cotalctl: warning: the space had keys in an ssh-agent, but the new operator's key is a file; "+
			"--agent-keys FILE puts it in the agent, and --agent-for none ends this warning")
	}
	for _, held := range i.backup.Manifest.InAgent {
		key, err := signer.Named(held.Key)
		if err != nil {
			return err
		}
		offer.Taken = append(slices.Clip(offer.Taken), key.Raw())
	}
	space.UseAgent(&env, offer)
	i.space.Env = &env
	return nil
}

// loadContract loads the backup's contract. A new directory needs it for its system credentials.
func (i *importer) loadContract() error {
	name := i.space.Info.Contract
	if !slices.Contains(matrix.EmbeddedNames(), name) {
		scratch, err := os.MkdirTemp("", "cotalctl-contract-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(scratch)
		name = strings.TrimPrefix(strings.TrimPrefix(name, "./"), "spaces/"+i.space.Name+"/")
		if name, err = i.copyContract(name, scratch); err != nil {
			return err
		}
	}
	var err error
	if i.space.Contract, i.space.Topology, err = (record.Choice{Contract: name, Topology: i.space.Info.Topology}).Load(record.Record{}); err != nil {
		return err
	}
	return record.CheckName(i.space.Contract, i.space.Name)
}

// copyContract extracts a file or folder of the backup into the folder to, and returns its new path.
func (i *importer) copyContract(name, to string) (string, error) {
	found := false
	for file, data := range i.Bundle.Files {
		if file != name && !strings.HasPrefix(file, name+"/") {
			continue
		}
		at := filepath.Join(to, filepath.FromSlash(file))
		if err := cmp.Or(files.MkdirAll(filepath.Dir(at)), files.Replace(at, data)); err != nil {
			return "", err
		}
		found = true
	}
	if !found {
		return "", exit.Refused(fmt.Errorf("contract %q is neither in the backup nor in this release", name), "restore it with the release that made it")
	}
	return filepath.Join(to, filepath.FromSlash(name)), nil
}

func (i *importer) setReplicas() error {
	if i.space.Request.Replicas == 0 {
		return nil
	}
	i.space.Info.Replicas = i.space.Request.Replicas
	var changed []string
	for _, account := range sorted.Keys(i.Streams) {
		for n, stream := range i.Streams[account] {
			if stream.Settings().Replicas != i.space.Request.Replicas {
				changed = append(changed, stream.Name)
			}
			var err error
			if i.Streams[account][n], err = stream.WithReplicas(i.space.Request.Replicas); err != nil {
				return exit.Refused(err, "leave out --replicas, or change the durable and make a new backup")
			}
		}
	}
	if len(changed) > 0 && i.space.Contract.Policy {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: the replicas of %s are set to %d: change them in the policy before you apply that again\n",
			apply.Names(changed), i.space.Request.Replicas)
	}
	return nil
}

func (i *importer) dropPlacements() error {
	if !i.want.Unplaced {
		return nil
	}
	var names []string
	for _, streams := range sorted.Values(i.Streams) {
		for n := range streams {
			if had, err := snapshot.Unplace(&streams[n]); err != nil {
				return err
			} else if had {
				names = append(names, streams[n].Name)
			}
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(i.space.Env.Notes, "cotalctl: note: the placement of %s is dropped: change it in the policy or contract before you apply that again\n",
			apply.Names(names))
	}
	return nil
}

// checkDirMade is [Space.CheckDirMade] with another hint, and for a plan too.
func (i *importer) checkDirMade() error {
	if i.space.Request.Server == "" || !record.IsVacant(i.space.Request.Dir) {
		return nil
	}
	return exit.Failed(i.space.ErrNoKeys(), "name its directory with --dir; for a new one, run this with --prepare in place of --server, "+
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
