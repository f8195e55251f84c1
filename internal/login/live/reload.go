package live

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/check"
)

// load activates new rules, or keeps the old ones on an error. It hashes the files before reading them, so that Watch notices a change
// during the load. If the new rules come from different files, it hashes those and loads again.
func (r *Rules) load(files []string) error {
	r.digest = digest(files)
	rules, err := r.config.Load()
	if err == nil && !slices.Equal(rules.Files, files) {
		r.digest = digest(rules.Files)
		rules, err = r.config.Load()
	}
	if err != nil {
		return err
	}
	old, next := r.current.Load(), &ruleset{rules: rules}
	text, err := r.readWhole(old.rules, rules)
	if err != nil {
		return err
	}
	if err := r.config.Check(old.rules, rules); err != nil {
		return err
	}
	if next.verifier, err = old.verifier.Reload(rules.Issuers); err != nil {
		return err
	}
	defer old.verifier.Close()
	if old.rules != nil {
		next.waitForKeys() // logins use the old rules meanwhile
	}
	next.trials = sync.OnceValue(func() []check.Trial { return check.Try(rules) })
	r.current.Store(next)
	r.text = text
	if guessed := login.Guessed(rules); guessed != "" {
		r.config.Log.Warn("the issuer of a revoked identity has changed", "detail", "refusing "+guessed)
	}
	if old.rules != nil {
		for _, loss := range check.Lost(old.trials(), next.trials()) {
			r.config.Log.Warn("logins are lost", "rule", loss.Rule.ID, "detail", ForLog(loss.Text), "hint", "cotalctl callout check says more")
		}
	}
	for _, rule := range rules.List {
		if message, hint := rules.Unbounded(rule); message != "" {
			r.config.Log.Warn("public issuer", "rule", rule.ID, "detail", message, "hint", hint)
		}
	}
	return nil
}

// onlyItems matches whole lines that are plain items of a YAML list.
var onlyItems = lazy.Regexp(`^(\r?\n\s*- ("[^"\n]*"|([^{:\n]|:\S)*))+\s*$`)

// readWhole returns the text of the logins file. It fails if that is the old text cut off inside a rule, which can still be valid and
// admit more logins. A file that has lost only whole rules or list items admits fewer, so it is accepted: it may be a revocation.
func (r *Rules) readWhole(old, next *login.Rules) ([]byte, error) {
	if len(next.Files) == 0 {
		return nil, nil
	}
	text, _ := issuer.ReadFile(next.Files[0]) // it has just been loaded
	last := len(next.List) - 1
	if len(text) == 0 || len(text) >= len(r.text) || !bytes.HasPrefix(r.text, text) || last < 0 || last >= len(old.List) {
		return text, nil
	}
	was, is := *old.List[last], *next.List[last]
	if was.Profile != nil && is.Profile != nil && was.Profile.Name == is.Profile.Name {
		was.Profile = is.Profile // each load creates new Profile values, so ignore that difference
	}
	if !reflect.DeepEqual(was, is) && !onlyItems().Match(r.text[len(bytes.TrimSuffix(text, []byte("\n"))):]) {
		return nil, fmt.Errorf("%s seems to be truncated inside rule %s; if it is complete, send SIGHUP or add a comment", next.Files[0], is.ID)
	}
	return text, nil
}

// Reload reads rules and contract again and logs the result. After an error the old rules stay active.
func (r *Rules) Reload() error {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	text := r.text
	r.failure, r.text = "", nil
	err := r.reload()
	if err != nil {
		r.text = text
	}
	return err
}

func (r *Rules) reload() error {
	err := r.load(r.Current().Files)
	r.config.Reloaded(err)
	if err != nil {
		if err.Error() != r.failure {
			r.failure = err.Error()
			r.config.Log.Error("reload failed", "error", r.failure, "hint", "the old rules stay active")
		}
		return err
	}
	r.failure = ""
	r.config.Log.Info("reloaded", "rules", len(r.Current().List))
	return nil
}

// Watch reloads on each signal and when the files change, until ctx ends. It waits until the files are the same at two ticks, to avoid
// reading a half-written file. After a failure it retries at each tick, because the cause may be a file that it does not watch yet.
func (r *Rules) Watch(ctx context.Context, signals <-chan os.Signal, ticks <-chan time.Time) {
	var previous string
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
			_ = r.Reload() // the error is logged
		case <-ticks:
			r.reloading.Lock()
			now := digest(r.Current().Files)
			if now == previous && (now != r.digest || r.failure != "") {
				_ = r.reload() // the error is logged
			}
			previous = now
			r.reloading.Unlock()
		}
	}
}

// digest hashes the given files with what they include, and the YAML files in the given directories. It follows symlinks to files,
// which Kubernetes mounts use.
func digest(paths []string) string {
	sum := sha256.New()
	add := func(path string) {
		data, err := source.ReadFileUpTo(path, policyfiles.MaxStored)
		if bytes.Contains(policyfiles.Plain(data), []byte(policyfiles.KeyInclude)) && !policyfiles.IsStored(data) {
			data = policyfiles.Text(policyfiles.Follow(path, data))
		}
		fmt.Fprintln(sum, path, len(data), err)
		sum.Write(data)
	}
	for _, path := range paths {
		add(path)
		_ = fs.WalkDir(os.DirFS(path), ".", func(name string, _ fs.DirEntry, _ error) error {
			if strings.HasSuffix(name, ".yaml") {
				add(filepath.Join(path, name))
			}
			return nil
		})
	}
	return string(sum.Sum(nil))
}
