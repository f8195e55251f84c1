package inforce

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/source"
)

// load puts new rules in force, or leaves the old ones. It takes the digest before it reads, so that Watch sees a change during the
// load. That needs a second pass if the rules come from other files than expected.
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
	if err := r.config.Check(old.rules, rules); err != nil {
		return err
	}
	if next.verifier, err = old.verifier.Reload(rules.Issuers); err != nil {
		return err
	}
	defer old.verifier.Close()
	if old.rules != nil {
		next.waitForKeys() // the old rules answer meanwhile
	}
	r.current.Store(next)
	return nil
}

// Reload reads rules and contract again and logs the result. After an error the old rules stay in force.
func (r *Rules) Reload() error {
	r.reloading.Lock()
	defer r.reloading.Unlock()
	r.failure = ""
	return r.reload()
}

func (r *Rules) reload() error {
	err := r.load(r.Current().Files)
	r.config.Reloaded(err)
	if err != nil {
		if err.Error() != r.failure {
			r.failure = err.Error()
			r.config.Log.Error("reload failed", "error", r.failure, "hint", "the old rules stay in force")
		}
		return err
	}
	r.failure = ""
	r.config.Log.Info("reloaded", "rules", len(r.Current().List))
	return nil
}

// Watch reloads at each signal and when the files change, until ctx ends. A change counts once the files are the same at two ticks, so
// that a file is not read while it is written. After a failure it tries at each tick: the cause may be a file that it does not know yet.
func (r *Rules) Watch(ctx context.Context, signals <-chan os.Signal, ticks <-chan time.Time) {
	var previous string
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
			_ = r.Reload() // logged
		case <-ticks:
			r.reloading.Lock()
			now := digest(r.Current().Files)
			if now == previous && (now != r.digest || r.failure != "") {
				_ = r.reload() // logged
			}
			previous = now
			r.reloading.Unlock()
		}
	}
}

// digest covers the content of files, and of the YAML files in directories. It follows links to files, as Kubernetes mounts them.
func digest(paths []string) string {
	sum := sha256.New()
	add := func(path string) {
		data, err := source.ReadFile(path)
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
