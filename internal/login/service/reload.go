package service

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

	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/identity"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/source"
)

// ruleset is what a reload replaces in one step.
type ruleset struct {
	rules    *login.Rules
	verifier *identity.Verifier
}

// load puts new rules in force, or leaves the old ones. It takes the digest before it reads, so that Watch sees a change during the
// load. That needs a second pass if the rules come from other files than expected.
func (s *Service) load(files []string) error {
	s.digest = digest(files)
	rules, err := s.config.Load()
	if err == nil && !slices.Equal(rules.Files, files) {
		s.digest = digest(rules.Files)
		rules, err = s.config.Load()
	}
	if err != nil {
		return err
	}
	if err := s.checkKeys(rules); err != nil {
		return exit.Failed(err, "run cotalctl callout provision for these rules, then start the service with its keys")
	}
	old, next := s.current.Load(), &ruleset{rules: rules}
	if err := s.prepareReader(old.rules, rules); err != nil {
		return err
	}
	if next.verifier, err = old.verifier.Reload(rules.Issuers); err != nil {
		return err
	}
	defer old.verifier.Close()
	if old.rules != nil {
		next.waitForKeys() // the old rules answer meanwhile
	}
	s.current.Store(next)
	s.metrics.loaded.SetToCurrentTime()
	return nil
}

func (s *Service) checkKeys(rules *login.Rules) error {
	if k := s.config.Keys; rules.Space != k.Space || rules.Topology.Name != k.Topology {
		return fmt.Errorf("the rules are for space %q with topology %q, the keys for %q with %q",
			rules.Space, rules.Topology.Name, k.Space, k.Topology)
	}
	for _, rule := range rules.Granting() {
		if s.signers[rule.Account] == nil {
			return fmt.Errorf("rule %s: the keys cannot sign for account %s", rule.ID, rule.Account)
		}
	}
	return nil
}

// Reload reads rules and contract again and logs the result. After an error the old rules stay in force.
func (s *Service) Reload() error {
	s.reloading.Lock()
	defer s.reloading.Unlock()
	s.failure = ""
	return s.reload()
}

func (s *Service) reload() error {
	if err := s.load(s.current.Load().rules.Files); err != nil {
		s.metrics.stale.Set(1)
		if err.Error() != s.failure {
			s.failure = err.Error()
			s.log.Error("reload failed", "error", s.failure, "hint", "the old rules stay in force")
		}
		return err
	}
	s.failure = ""
	s.metrics.stale.Set(0)
	s.log.Info("reloaded", "rules", len(s.current.Load().rules.List))
	return nil
}

// Watch reloads at each signal and when the files change, until ctx ends. A change counts once the files are the same at two ticks, so
// that a file is not read while it is written. After a failure it tries at each tick: the cause may be a file that it does not know yet.
func (s *Service) Watch(ctx context.Context, signals <-chan os.Signal, ticks <-chan time.Time) {
	var previous string
	for {
		select {
		case <-ctx.Done():
			return
		case <-signals:
			_ = s.Reload() // logged
		case <-ticks:
			s.reloading.Lock()
			now := digest(s.current.Load().rules.Files)
			if now == previous && (now != s.digest || s.failure != "") {
				_ = s.reload() // logged
			}
			previous = now
			s.reloading.Unlock()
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
