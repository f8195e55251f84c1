package transfer

import (
	"cmp"
	"context"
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
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// spaceOfBackup verifies a backup, and returns its space with the backup's contract. The space's directory is not open yet.
func spaceOfBackup(env *space.Env, req space.Request, r *backup.Reader) (*space.Space, contents, error) {
	name := r.Manifest.Space
	if req.Name != "" && req.Name != name {
		return nil, contents{}, exit.Refused(fmt.Errorf("the backup is of space %q, not %q", name, req.Name),
			"a space cannot be renamed: its credentials and subjects contain the name")
	}
	content, err := readContents(env.Context, r)
	if err != nil {
		return nil, content, err
	}
	env, agentErr := withoutUsedKeys(env, req.Dir, r.Manifest)
	signersErr := content.Bundle.SignersReady() // the ssh-agent must have the signing keys that are not in the backup
	if err := cmp.Or(signersErr, agentErr); err != nil {
		return nil, content, err
	}
	loaded, topology, err := loadContract(name, content.Bundle)
	if err != nil {
		return nil, content, err
	}
	return space.NewSpace(env, req, space.ToRestore).WithContract(name, content.Bundle.Info, loaded, topology), content, nil
}

// readContents verifies the backup and decodes its contents part.
func readContents(ctx context.Context, r *backup.Reader) (c contents, err error) {
	if err := r.Verify(ctx); err != nil {
		return c, err
	}
	part, err := r.Part(ctx, contentsPart)
	if err != nil {
		return c, err
	}
	defer part.Close()
	dec := json.NewDecoder(io.LimitReader(part, maxContents))
	dec.DisallowUnknownFields()
	if err = dec.Decode(&c); err == nil && c.Bundle == nil {
		err = errors.New("it contains no space")
	}
	if err == nil {
		err = c.Bundle.Check(r.Manifest.Space)
	}
	if err != nil {
		return c, exit.Refused(fmt.Errorf("backup %s: %w", r.Manifest.ID, err), "restore it with the release that made it")
	}
	return c, nil
}

// withoutUsedKeys returns an Env whose ssh-agent offers none of the keys that the backup's space has used. An ssh-agent cannot generate keys,
// so a new key is taken from those on offer, and could otherwise be one that has a role in the space already. It warns if the space had keys in
// an ssh-agent, but a new directory will not use one.
func withoutUsedKeys(env *space.Env, dir string, manifest backup.Manifest) (*space.Env, error) {
	offer := space.AgentOffer(env)
	agentLeftOut := len(manifest.InAgent) > 0 && offer.Empty()
	if agentLeftOut && record.IsVacant(dir) {
		fmt.Fprintln(env.Notes, "cotalctl: warning: the space had keys in an ssh-agent, but the new operator's key is a file; "+
			"--agent-keys FILE puts it in the agent, and --agent-for none ends this warning")
	}
	for _, used := range manifest.InAgent {
		key, err := signer.Named(used.Key)
		if err != nil {
			return nil, err
		}
		offer.Taken = append(slices.Clip(offer.Taken), key.Raw())
	}
	copied := *env
	space.UseAgent(&copied, offer)
	return &copied, nil
}

// loadContract loads the backup's contract. A new directory needs the contract for its system credentials.
func loadContract(spaceName string, b *keydir.Bundle) (*contract.Contract, *contract.Topology, error) {
	name := b.Info.Contract
	if !record.BuiltIn(name) { // load it from a temporary copy of its files
		scratch, err := os.MkdirTemp("", "cotalctl-contract-")
		if err != nil {
			return nil, nil, err
		}
		defer os.RemoveAll(scratch)
		name = strings.TrimPrefix(strings.TrimPrefix(name, "./"), "spaces/"+spaceName+"/")
		if name, err = copyContract(b, name, scratch); err != nil {
			return nil, nil, err
		}
	}
	c, topology, err := record.Choice{Contract: name, Topology: b.Info.Topology}.Load(record.Record{})
	if err != nil {
		return nil, nil, err
	}
	return c, topology, record.CheckName(c, spaceName)
}

// copyContract extracts a file or folder of the backup into the folder to, and returns its new path.
func copyContract(b *keydir.Bundle, name, to string) (string, error) {
	found := false
	for file, data := range b.Files {
		if file != name && !strings.HasPrefix(file, name+"/") {
			continue
		}
		dest := filepath.Join(to, filepath.FromSlash(file))
		if err := cmp.Or(files.MkdirAll(filepath.Dir(dest)), files.Replace(dest, data)); err != nil {
			return "", err
		}
		found = true
	}
	if !found {
		return "", exit.Refused(fmt.Errorf("contract %q is neither in the backup nor in this release", name),
			"restore it with the release that made it")
	}
	return filepath.Join(to, filepath.FromSlash(name)), nil
}

// adaptStreams returns the streams with the replicas and the placement that the request asks for, and prints what has changed.
func adaptStreams(s *space.Space, want ImportRequest, streams Inventory) (Inventory, error) {
	adapted := Inventory{}
	var resized, unplaced []string
	for _, account := range sorted.Keys(streams) {
		for _, stream := range streams[account] {
			if want.Replicas != 0 && stream.Settings().Replicas != want.Replicas {
				resized = append(resized, stream.Name)
			}
			stream, hadPlacement, err := adaptStream(want, stream)
			if err != nil {
				return nil, err
			}
			if hadPlacement {
				unplaced = append(unplaced, stream.Name)
			}
			adapted[account] = append(adapted[account], stream)
		}
	}
	if len(resized) > 0 && s.Contract.Policy {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: the replicas of %s are set to %d: change them in the policy before you apply that again\n",
			apply.Names(resized), want.Replicas)
	}
	if len(unplaced) > 0 {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: the placement of %s is dropped: change it in the policy or contract before you apply that again\n",
			apply.Names(unplaced))
	}
	return adapted, nil
}

func adaptStream(want ImportRequest, stream snapshot.Stream) (_ snapshot.Stream, hadPlacement bool, err error) {
	if want.Replicas != 0 {
		if stream, err = stream.WithReplicas(want.Replicas); err != nil {
			return stream, false, exit.Refused(err, "leave out --replicas, or change the durable and make a new backup")
		}
	}
	if want.Unplaced {
		hadPlacement, err = snapshot.Unplace(&stream)
	}
	return stream, hadPlacement, err
}
