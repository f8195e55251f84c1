package changelog

import (
	"bytes"
	"cmp"
	"context"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Origin says who made a change. The machine that runs the command states all of it, so it proves nothing.
type Origin struct {
	Command string `json:"command"`
	By      string `json:"by,omitempty"`
	Commit  string `json:"commit,omitempty"`
	Edited  bool   `json:"edited,omitempty"` // the policy's file differs from the commit
}

type commandKey struct{}

type command struct {
	name string
	head func() string // of the working directory
}

// WithCommand returns the context of a command line. Without it, an entry has no commit: a library starts no git for it.
func WithCommand(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, commandKey{}, command{name, sync.OnceValue(func() string { return head(ctx, ".") })})
}

// OriginOf returns the origin of a change. job names it if no command line does.
func OriginOf(ctx context.Context, job string) Origin {
	if c, ok := ctx.Value(commandKey{}).(command); ok {
		return Origin{Command: c.name, By: actor(), Commit: c.head()}
	}
	return Origin{Command: job, By: actor()}
}

// OriginOfFile is OriginOf for a text that was read from a file. The commit is that of the file's repository.
func OriginOfFile(ctx context.Context, job, file string, text []byte) Origin {
	o := Origin{Command: job, By: actor()}
	path, err := filepath.EvalSymlinks(file)
	if err != nil || file == "" || ctx.Value(commandKey{}) == nil {
		return o
	}
	if o.Commit = head(ctx, filepath.Dir(path)); o.Commit != "" {
		committed := git(ctx, filepath.Dir(path), "cat-file", "blob", "HEAD:./"+filepath.Base(path))
		o.Edited = !bytes.Equal(bytes.ReplaceAll(committed, []byte("\r"), nil), bytes.ReplaceAll(text, []byte("\r"), nil))
	}
	return o
}

// actor names the person, if a pipeline or sudo runs the command for one, and the login on this machine.
func actor() string {
	login := localLogin()
	for _, variable := range []string{"COTALCTL_ACTOR", "GITHUB_ACTOR", "GITLAB_USER_LOGIN", "SUDO_USER"} {
		if name := os.Getenv(variable); name != "" {
			return name + " (" + login + ")"
		}
	}
	return login
}

var localLogin = sync.OnceValue(func() string {
	name := "uid " + strconv.Itoa(os.Getuid())
	if me, err := user.Current(); err == nil {
		name = me.Username
	}
	host, _ := os.Hostname()
	return name + "@" + cmp.Or(host, "unknown")
})

// head returns the commit that a folder has checked out, or "". It starts git only inside a repository.
func head(ctx context.Context, folder string) string {
	at, _ := filepath.Abs(folder)
	for below := ""; at != below; at, below = filepath.Dir(at), at {
		if _, err := os.Stat(filepath.Join(at, ".git")); err == nil {
			return strings.TrimSpace(string(git(ctx, folder, "rev-parse", "--verify", "--quiet", "HEAD")))
		}
	}
	return ""
}

// git returns nothing if it fails. It gets little time, because a revocation may wait for it.
func git(ctx context.Context, folder string, args ...string) []byte {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir = folder
	cmd.WaitDelay = time.Second
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "COTALCTL_") }) // one may hold a key
	out, err := cmd.Output()
	if err != nil {
		return nil
	}
	return out
}
