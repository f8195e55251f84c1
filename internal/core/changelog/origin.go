package changelog

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"strconv"
	"sync"
)

// Origin says who made a change. The machine that runs the command states all of it, so it proves nothing.
type Origin struct {
	Command string `json:"command"`
	By      string `json:"by,omitempty"`
	Commit  string `json:"commit,omitempty"`
	Edited  bool   `json:"edited,omitempty"` // the policy's file differs from the commit
}

// Command is a command line. Without one, an entry has no commit: a library starts no git for it.
type Command struct {
	Name string
	Head func() string // the commit of the working directory
	// CommitOf returns the commit of a file's folder, and whether the text differs from the file there.
	CommitOf func(file string, text []byte) (commit string, edited bool)
}

type commandKey struct{}

// WithCommand returns the context of a command line.
func WithCommand(ctx context.Context, c Command) context.Context {
	return context.WithValue(ctx, commandKey{}, c)
}

// OriginOf returns the origin of a change. job names it if no command line does.
func OriginOf(ctx context.Context, job string) Origin {
	if c, ok := ctx.Value(commandKey{}).(Command); ok {
		return Origin{Command: c.Name, By: actor(), Commit: c.Head()}
	}
	return Origin{Command: job, By: actor()}
}

// OriginOfFile is OriginOf for a text that was read from a file, or from none if that is "".
func OriginOfFile(ctx context.Context, job, file string, text []byte) Origin {
	o := Origin{Command: job, By: actor()}
	if c, ok := ctx.Value(commandKey{}).(Command); ok && file != "" {
		o.Commit, o.Edited = c.CommitOf(file, text)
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
