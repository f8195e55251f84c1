package natsctx

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

var errScheme = errors.New("is not known; use a path, file://, env://, data:, nsc:// or op://")

// scheme returns the scheme of a reference in lower case, or "" for a path or a plain value.
func scheme(value string) string {
	u, err := url.Parse(value)
	if err != nil || len(u.Scheme) == 1 { // one letter is a drive
		return ""
	}
	return u.Scheme
}

// after is [strings.TrimPrefix] in any case of letters.
func after(prefix, value string) string {
	if strings.EqualFold(value[:min(len(prefix), len(value))], prefix) {
		return value[len(prefix):]
	}
	return value
}

// pathOf returns the path of a value, and whether it names a file at all.
func pathOf(value string) (string, bool) {
	s := scheme(value)
	return expand(after("file://", value)), s == "" || s == "file"
}

// TLSFile returns the path in a field that must name a file. It does not quote another reference, which may hold a secret.
func TLSFile(field, value string) (string, error) {
	if _, isFile := pathOf(value); !isFile {
		return "", fmt.Errorf("%s: scheme %q not supported; name a file", field, scheme(value))
	}
	path := expandHome(after("file://", value))
	return after("file:", path), nil // unlike the nats command, version 0.4 takes file:/PATH
}

// secret returns the text of a field, or the line that it refers to.
func secret(ctx context.Context, field, value string) (string, error) {
	text, err := follow(ctx, value)
	switch {
	case errors.Is(err, errScheme):
		return value, nil
	case err != nil:
		return "", fmt.Errorf("%s: %w", field, err)
	}
	return strings.TrimRight(string(text), "\r\n"), nil
}

// follow returns what a reference points to.
func follow(ctx context.Context, ref string) ([]byte, error) {
	switch s := scheme(ref); s {
	case "file":
		path, _ := pathOf(ref)
		return os.ReadFile(path)
	case "env":
		return variable(after("env://", ref))
	case "data":
		return decode(after("data:", ref))
	case "op":
		defer retry.Yield(ctx, "op read")() // it may ask for a password
		return output(ctx, "op", "read", s+":"+after("op:", ref))
	case "nsc":
		return nscCreds(ctx, ref)
	default:
		return nil, fmt.Errorf("scheme %q %w", s, errScheme)
	}
}

func variable(name string) ([]byte, error) {
	switch value, set := os.LookupEnv(name); {
	case !set:
		return nil, fmt.Errorf("env: variable %q is not set", name)
	case value == "":
		return nil, fmt.Errorf("env: variable %q has no value", name)
	default:
		return []byte(value), nil
	}
}

// decode reads a data URL (RFC 2397) after its scheme.
func decode(data string) ([]byte, error) {
	mediaType, encoded, whole := strings.Cut(data, ",")
	parameters := slice.Map(strings.Split(mediaType, ";"), strings.TrimSpace)
	if !whole || !slices.Contains(parameters, "base64") {
		return nil, errors.New("a data URL needs the parameter base64, and then a comma")
	}
	return base64.StdEncoding.DecodeString(encoded)
}

// nscUser is the output of nsc generate profile.
type nscUser struct {
	Creds    string `json:"user_creds"` // a path
	Operator struct{ Service []string }
}

func askNsc(ctx context.Context, ref string) (u nscUser, err error) {
	defer retry.Mention(ctx, "nsc generate")()
	text, err := output(ctx, "nsc", "generate", "profile", "nsc://"+after("nsc://", ref))
	if ended, ok := errors.AsType[*exec.ExitError](err); ok && len(ended.Stderr) > 0 {
		err = fmt.Errorf("%w: %s", err, bytes.TrimSpace(ended.Stderr))
	}
	if err == nil && json.Unmarshal(text, &u) != nil {
		err = errors.New("nsc generate printed no profile; check that the nsc in your PATH is that of NATS")
	}
	return u, err
}

func nscCreds(ctx context.Context, ref string) ([]byte, error) {
	u, err := askNsc(ctx, ref)
	if err != nil {
		return nil, err
	}
	if u.Creds == "" {
		return nil, errors.New("nsc names no credential; write nsc://OPERATOR/ACCOUNT/USER")
	}
	return os.ReadFile(u.Creds)
}

func output(ctx context.Context, program string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = append(cmd.Environ(), state.IdentityVariable+"=")              // the key of a shared state is not for this program
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it can restore the terminal
	cmd.WaitDelay = time.Second
	text, err := cmd.Output()
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) { // a daemon that it has started may keep the pipe open
		return nil, cmp.Or(ctx.Err(), fmt.Errorf("%s %s failed: %w", program, args[0], err))
	}
	return text, nil
}
