package state

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

const (
	defaultBranch = "cotalctl-state"
	remoteHint    = "check that git fetch and git push work here; the state's branch must not be protected"
)

// git runs git in a folder, and returns its output without the last line end. Its hooks and helpers do not get the identity.
func git(ctx context.Context, folder string, input []byte, args ...string) (string, error) {
	out, err := gitBytes(ctx, folder, input, args...)
	return strings.TrimSuffix(string(out), "\n"), err
}

func gitBytes(ctx context.Context, folder string, input []byte, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir, cmd.Stdin, cmd.WaitDelay = folder, bytes.NewReader(input), time.Second
	cmd.Env = append(os.Environ(), IdentityVariable+"=", "GIT_LITERAL_PATHSPECS=1")
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		said := textfmt.Shorten(strings.Join(strings.Fields(string(failed.Stderr)), " "), 400)
		err = cmp.Or(ctx.Err(), fmt.Errorf("git says %q", cmp.Or(said, failed.Error())))
	}
	return out, err
}

// branch is a branch of a git remote as a store. Its versions are commits. It uses the repository around folder for its objects and its
// logins, and changes neither the working tree nor a local branch.
type branch struct{ folder, remote, ref string }

// openBranch takes REMOTE or REMOTE#BRANCH.
func openBranch(ctx context.Context, folder, location string) (*branch, error) {
	remote, name, _ := strings.Cut(location, "#")
	b := &branch{folder, remote, "refs/heads/" + cmp.Or(name, defaultBranch)}
	if _, err := git(ctx, folder, nil, "rev-parse", "--git-dir"); err != nil {
		return nil, exit.Failed(err, "a state in a branch needs git, and a clone of the repository")
	}
	if _, err := git(ctx, folder, nil, "check-ref-format", b.ref); err != nil {
		return nil, cmp.Or(ctx.Err(), exit.Usage(fmt.Errorf("%q is not the name of a branch", name), "write git:REMOTE#BRANCH"))
	}
	return b, nil
}

func (b *branch) Get(ctx context.Context, _ int64) ([]byte, string, error) {
	listed, err := git(ctx, b.folder, nil, "ls-remote", "--", b.remote, b.ref)
	if err != nil {
		return nil, "", exit.Failed(fmt.Errorf("the state's branch cannot be read: %w", err), remoteHint)
	}
	var version string
	for line := range strings.SplitSeq(listed, "\n") { // the pattern also matches the end of longer names
		if commit, ok := strings.CutSuffix(line, "\t"+b.ref); ok {
			version = commit
		}
	}
	if version == "" {
		return nil, "", fs.ErrNotExist
	}
	if data, err := gitBytes(ctx, b.folder, nil, "cat-file", "blob", version+":"+objectFile); err == nil {
		return data, version, nil
	}
	// It writes no reference, so runs in one clone do not wait for each other, and a kill leaves no lock.
	if _, err := git(ctx, b.folder, nil, "fetch", "--quiet", "--no-tags", "--no-write-fetch-head", "--no-auto-gc", "--no-recurse-submodules",
		"--refmap=", "--", b.remote, b.ref); err != nil {
		return nil, "", exit.Failed(fmt.Errorf("the state's branch cannot be fetched: %w", err), remoteHint)
	}
	data, _ := gitBytes(ctx, b.folder, nil, "cat-file", "blob", version+":"+objectFile) // a branch without the file is no state
	return data, version, nil
}

func (b *branch) Put(ctx context.Context, data []byte, version string) (string, error) {
	blob, err := git(ctx, b.folder, data, "hash-object", "-w", "--stdin")
	var tree, commit string
	if err == nil {
		tree, err = git(ctx, b.folder, []byte("100644 blob "+blob+"\t"+objectFile+"\n"), "mktree")
	}
	args := []string{"-c", "user.name=cotalctl", "-c", "user.email=cotalctl@localhost", "commit-tree", "-m", "Save the state", tree}
	if version != "" {
		args = append(args, "-p", version)
	}
	if err == nil {
		commit, err = git(ctx, b.folder, nil, args...)
	}
	if err == nil {
		_, err = git(ctx, b.folder, nil, "push", "--quiet", "--no-verify", "--no-follow-tags", "--recurse-submodules=no",
			"--force-with-lease="+b.ref+":"+version, "--", b.remote, commit+":"+b.ref)
	}
	if err != nil {
		return "", exit.Failed(fmt.Errorf("the state's branch cannot be written: %w", err), remoteHint)
	}
	return commit, nil
}
