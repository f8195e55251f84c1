package kube

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/person"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// kubectl makes each request with a run of that program, which knows every way to log in.
type kubectl struct {
	context string // another terminal may change the current one meanwhile
	server  string
	prefix  string // the path of the server's URL, which names the cluster behind some proxies, if --raw drops it
}

func throughKubectl(ctx context.Context, name string, at cluster, as user) (*Client, error) {
	k := &kubectl{context: name, server: strings.TrimSuffix(at.Server, "/")}
	if u, err := url.Parse(k.server); err == nil && u.Host != "" && u.Path != "" && rawDropsPrefix(ctx) {
		k.prefix = u.EscapedPath()
	}
	if as.Exec != nil { // a person's login takes longer than a request may, and plug-ins keep its result
		cmd := k.command(ctx, http.MethodGet, "/version")
		cmd.Stdin = person.Stdin(ctx)
		_, err := output(ctx, cmd)
		if _, answered := errors.AsType[*refusal](err); err != nil && !answered {
			return nil, err
		}
	}
	return &Client{Server: k.server, send: k.send}, nil
}

// rawDropsPrefix reports whether kubectl is older than 1.34.
func rawDropsPrefix(ctx context.Context) bool {
	var got struct{ ClientVersion struct{ GitVersion string } }
	var minor int
	err := decodeOutput(person.With(ctx, io.Discard), exec.CommandContext(ctx, "kubectl", "version", "--client", "-o", "json"), &got)
	_, unknown := fmt.Sscanf(got.ClientVersion.GitVersion, "v1.%d", &minor)
	return err != nil || unknown != nil || minor < 34 // a doubled prefix fails, but a missing one may reach another cluster
}

var verbs = map[string][]string{http.MethodGet: {"get"}, http.MethodDelete: {"delete"}, http.MethodPost: {"create", "-f", "-"},
	http.MethodPut: {"replace", "-f", "-"}}

func (k *kubectl) command(ctx context.Context, method, path string) *exec.Cmd {
	return exec.CommandContext(ctx, "kubectl", slices.Concat(verbs[method], []string{"--context=" + k.context, "--raw=" + k.prefix + path})...)
}

func (k *kubectl) send(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	cmd := k.command(ctx, method, path)
	cmd.Stdin = bytes.NewReader(body)
	text, err := output(ctx, cmd)
	if _, answered := errors.AsType[*refusal](err); err != nil && !answered {
		return nil, exit.Failed(fmt.Errorf("the request to the Kubernetes cluster at %s has failed: %w", k.server, err), configHint)
	}
	return text, err
}

const serverPrefix = "Error from server"

// serverError is how kubectl prints a refusal. A message about one object begins with its kind.
var serverError = lazy.Regexp(`(?m)^` + serverPrefix + ` \((\w+)\): ((?:(\w+) ")?.*)`)

// output runs kubectl or a plug-in. The person sees what it says meanwhile, which may be the way to log in.
func output(ctx context.Context, cmd *exec.Cmd) ([]byte, error) {
	await := retry.Mention
	if cmd.Stdin == os.Stdin {
		await = retry.Yield
	}
	defer await(ctx, filepath.Base(cmd.Path))()
	var said bytes.Buffer
	cmd.Env = append(cmd.Environ(), "COTALCTL_IDENTITY=") // the key of a shared state is not for this program
	cmd.Stderr, cmd.WaitDelay = io.MultiWriter(&said, withoutRefusals{person.Stderr(ctx)}), time.Second
	out, err := cmd.Output()
	if errors.Is(err, exec.ErrWaitDelay) { // a browser that it has started keeps the pipe open
		return out, nil
	}
	if _, failed := errors.AsType[*exec.ExitError](err); !failed {
		return out, err
	}
	if m := serverError().FindStringSubmatch(said.String()); m != nil {
		return nil, &refusal{status: m[1], reason: m[1], kind: m[3], message: m[2]}
	}
	text := strings.TrimSpace(said.String())
	last := text[strings.LastIndexByte(text, '\n')+1:]
	return nil, cmp.Or(ctx.Err(), fmt.Errorf("%s says %q", cmd.Args[0], textfmt.Shorten(cmp.Or(last, err.Error()), 200)))
}

// withoutRefusals drops the server's answers, some of which are expected.
type withoutRefusals struct{ to io.Writer }

// showing lets one of the requests that run at once write.
var showing sync.Mutex

func (w withoutRefusals) Write(text []byte) (int, error) {
	showing.Lock()
	defer showing.Unlock()
	for line := range bytes.Lines(text) {
		if !bytes.HasPrefix(line, []byte(serverPrefix)) {
			_, _ = w.to.Write(line) // a closed standard error does not end the request
		}
	}
	return len(text), nil
}

// decodeOutput runs a program that prints JSON. The output has secrets, so no error quotes it.
func decodeOutput(ctx context.Context, cmd *exec.Cmd, into any) error {
	out, err := output(ctx, cmd)
	if err == nil && json.Unmarshal(out, into) != nil {
		return fmt.Errorf("%s did not print the expected JSON", cmd.Args[0])
	}
	return err
}
