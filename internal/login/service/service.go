// Package service is callout serve: the auth callout for a logins file. admit.go handles one login, and run.go keeps the connection. The
// service also reloads the rules, and logs and counts each login.
package service

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/live"
)

// Config describes a service.
type Config struct {
	// Try fails if the process that has the service cannot work. It may be nil.
	Try func(context.Context) error

	Keys   *calloutkeys.Keys
	Load   func() (*login.Rules, error) // reads rules and contract, at the start and at each reload
	Log    *slog.Logger                 // nil logs nothing
	Buffer *daemon.LogBuffer            // the buffer behind Log, if any; its dropped lines are a metric

	// Reader returns the credential that reads required rows, as the text of its file. Run asks again every few seconds,
	// and connects anew when the text has changed.
	Reader func() ([]byte, error)
	Rest   time.Duration // how long Run may skip checking the reader's credential and buckets while no client logs in
	Suffix string        // ends the name of the reader's connection

	// Reports makes Run keep a beacon (see package issuer), and take logins only while it can verify an issuer.
	Reports bool
	People  *identity.Verifier // set by a plane: the identity provider of its exchange

	// As in [callout.Config].
	Workers, Queue int
	Timeout        time.Duration
}

// Service is one running instance of the callout.
type Service struct {
	config  Config
	log     *slog.Logger
	signers map[string]*mint.Issuer // keyed by the contract's account name
	metrics *metrics
	reader  reader
	rules   *live.Rules
	running atomic.Pointer[callout.Service]
	herd    herd
	trial   daemon.Trial

	unloaded atomic.Value  // the string that says why the last reload has failed
	changed  chan struct{} // signaled when the report may have changed
}

// New loads the rules and checks that the keys can sign for them. The caller must call Drain, even if it never calls Start.
func New(c Config) (*Service, error) {
	s := &Service{config: c, log: c.Log, signers: map[string]*mint.Issuer{}}
	s.changed = make(chan struct{}, 1)
	s.reader.used = make(chan struct{}, 1)
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	s.metrics = newMetrics(func() bool { return s.Ready() && s.trial.Passed(s.try) }, c.Buffer)
	s.metrics.registry.MustRegister(newIssuerKeys(s))
	newIssuer := mint.NewConfigIssuer
	if c.Keys.OperatorMode() {
		newIssuer = mint.NewIssuer
	}
	for name, signer := range c.Keys.Accounts {
		issuer, err := newIssuer([]byte(signer.Seed), signer.Account)
		if err != nil {
			return nil, err
		}
		s.signers[name] = issuer
	}
	var err error
	s.rules, err = live.New(live.Config{Load: c.Load, Check: s.check, Reloaded: s.reloaded, Fetched: s.metrics.fetched, Log: s.log})
	if err != nil {
		return nil, err
	}
	s.metrics.loaded.SetToCurrentTime()
	return s, nil
}

// Callout returns the configuration that Start passes to [callout.Start].
func (s *Service) Callout() callout.Config {
	k := s.config.Keys
	c := callout.Config{SignerSeed: []byte(k.Callout.Seed), CurveSeed: []byte(k.Curve), Handler: s.handle, Observe: s.observe,
		Workers: s.config.Workers, Queue: s.config.Queue, Timeout: s.config.Timeout}
	if k.OperatorMode() {
		c.Account = k.Callout.Account
	}
	return c
}

// check rejects rules for which the service lacks a signing key or a readable bucket.
func (s *Service) check(old, next *login.Rules) error {
	if err := s.config.Keys.Fit(next.Space, next.Topology.Name); err != nil {
		return exit.Failed(err, keysForRulesHint)
	}
	for _, rule := range next.Granting() {
		if s.signers[rule.Account] == nil {
			return exit.Failed(fmt.Errorf("rule %s: the keys cannot sign for account %s", rule.ID, rule.Account), keysForRulesHint)
		}
	}
	return s.prepareReader(old, next)
}

const keysForRulesHint = "run cotalctl callout provision for these rules, then start the service with its keys"

func (s *Service) reloaded(err error) {
	s.metrics.reloaded(err)
	s.unloaded.Store(textOf(err))
	wake.Up(s.changed)
}

// Reload calls Config.Load now. After an error the old rules stay.
func (s *Service) Reload() error { return s.rules.Reload() }

// Watch reloads at each signal and when the files change, until ctx ends.
func (s *Service) Watch(ctx context.Context, signals <-chan os.Signal, ticks <-chan time.Time) {
	s.rules.Watch(ctx, signals, ticks)
}

// Start answers logins on a connection of the service's user. It first waits for the issuers' keys, so that a new instance does not refuse
// valid tokens.
func (s *Service) Start(conn *nats.Conn) error {
	s.rules.WaitForKeys()
	if s.config.Reports && !s.canVerify() {
		s.log.Warn(standingBy, "hint", standingByHint)
		return nil
	}
	return s.takeLogins(conn)
}

func (s *Service) takeLogins(conn *nats.Conn) error {
	running, err := callout.Start(conn, s.Callout())
	if err == nil {
		s.running.Store(running)
	}
	return err
}

// Drain stops taking logins and answers those that have arrived. The caller closes the connection afterwards.
func (s *Service) Drain() error {
	defer s.rules.Close()
	if running := s.running.Swap(nil); running != nil {
		return running.Drain()
	}
	return nil
}

// Ready reports whether the service takes logins now.
func (s *Service) Ready() bool {
	running := s.running.Load()
	return running != nil && running.Ready()
}

// healthy is false if the service needs a restart. A service that is waiting for a server counts as healthy.
func (s *Service) healthy() bool {
	running := s.running.Load()
	return running == nil || running.Healthy()
}
