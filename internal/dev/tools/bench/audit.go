package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/mint"
)

// auditCase describes a fleet: many holders of one profile, each with a different name.
type auditCase struct {
	Credentials int
	Rows        int            // entries per credential
	Vary        string         // the parameter that differs between holders
	Holder      map[string]any // further parameters of the measured profile
	Reads       string         // a stream that all of them can read
	Rounds      int
}

// few is the size of the small fleet, a tenth of the whole. It is used to measure growth and user rules.
func (c auditCase) few() int { return max(1, c.Credentials/10) }

// auditFigures holds one result per round for each kind of work.
type auditFigures struct {
	few, all, rows                                     int
	decode, fewAudit, audit, fewRules, contract, rules []result
	allowAll                                           []result
	whoStore, whoFleet                                 []result
	bytes                                              int // size of one JWT
}

// The kinds of work. Each runs in its own process on one core, so that peak memory is measured separately.
const (
	workDecode        = "decode"         // jwt.Decode of every file, which checks the signature
	workAudit         = "audit"          // audit of a directory against every invariant
	workAuditRules    = "audit-rules"    // workAudit with one user rule
	workAllowAll      = "allow-all"      // audit of users who may do everything, and its text form
	workWhoCan        = "who-can"        // who-can for a stream, and its text form
	workContract      = "contract"       // audit of the contract in every topology
	workContractRules = "contract-rules" // workContract with one user rule
)

// auditJob is the work of one child process.
type auditJob struct {
	Work, Contract, Dir string
	Rules               string // directory of the user rule
	Stream              string // the stream for who-can
	Now                 time.Time
}

// result is the report of a child process.
type result struct {
	Seconds float64 // wall time
	CPU     float64 // CPU seconds; 0 if unknown
	Peak    int     // peak resident bytes; 0 if unknown
	Files   int
	Entries int
	Errors  int
	Text    int // bytes of the text form, if it was written
	Checks  int // generic checks and invariants of the contract
}

// jobVariable is the environment variable that passes a job to a child process.
const jobVariable = "BENCH_JOB"

// measureAudit writes the fleet and runs each kind of work in alternation.
func measureAudit(ctx context.Context, s *subject) (f auditFigures, err error) {
	dir, err := os.MkdirTemp("", "bench-")
	if err != nil {
		return f, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	f.all, f.few, f.rows = s.audit.Credentials, s.audit.few(), s.audit.Rows
	all, few := filepath.Join(dir, "all"), filepath.Join(dir, "few")
	if f.bytes, err = s.writeFleet(all, f.all); err != nil {
		return f, err
	}
	if _, err = s.writeFleet(few, f.few); err != nil {
		return f, err
	}
	allowAll, rules := filepath.Join(dir, "allow-all"), filepath.Join(dir, "rules")
	store := filepath.Join(dir, "store")
	if err := errors.Join(writeAllowAll(allowAll, f.all), writeStore(store), writeUserRule(rules)); err != nil {
		return f, err
	}
	reads := map[string]string{store: "INVOICES", all: s.audit.Reads}
	for range max(1, s.audit.Rounds) {
		for _, w := range []struct {
			work, dir string
			to        *[]result
		}{
			{workDecode, all, &f.decode}, {workAudit, few, &f.fewAudit}, {workAudit, all, &f.audit}, {workAuditRules, few, &f.fewRules},
			{workContract, "", &f.contract}, {workContractRules, "", &f.rules}, {workAllowAll, allowAll, &f.allowAll},
			{workWhoCan, store, &f.whoStore}, {workWhoCan, all, &f.whoFleet},
		} {
			r, err := runChild(ctx, auditJob{Work: w.work, Contract: s.contract.Name, Dir: w.dir, Rules: rules, Stream: reads[w.dir], Now: time.Now()})
			if err != nil {
				return f, fmt.Errorf("%s: %w", w.work, err)
			}
			*w.to = append(*w.to, r)
		}
	}
	return f, f.check()
}

// check rejects figures from a run that did not read the whole fleet or found unexpected errors.
func (f auditFigures) check() error {
	for i := range f.audit {
		for _, r := range []struct {
			result
			files int
		}{{f.decode[i], f.all}, {f.fewAudit[i], f.few}, {f.audit[i], f.all}, {f.fewRules[i], f.few},
			{f.whoStore[i], storeUsers / 2}, {f.whoFleet[i], f.all}} {
			if r.Files != r.files || r.Errors > 0 {
				return fmt.Errorf("got %d files with %d errors, want %d and none", r.Files, r.Errors, r.files)
			}
		}
		if r := f.allowAll[i]; r.Files != f.all || r.Errors == 0 || r.Text == 0 {
			return fmt.Errorf("allow-all users, got %d files, %d errors and %d bytes of text, want %d files and a report of errors",
				r.Files, r.Errors, r.Text, f.all)
		}
		if got, want := f.audit[i].Entries, f.all*f.rows; got != want {
			return fmt.Errorf("entries of the fleet, got %d, want %d", got, want)
		}
	}
	return nil
}

// writeFleet mints n credentials into a directory.
func (s *subject) writeFleet(dir string, n int) (size int, err error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return 0, err
	}
	issuer, _, err := newIssuer()
	if err != nil {
		return 0, err
	}
	for i := range n {
		c, err := s.fleetMember(issuer, i)
		if err != nil {
			return 0, err
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%06d.jwt", i)), []byte(c.JWT), 0o600); err != nil {
			return 0, err
		}
		size = len(c.JWT)
	}
	return size, nil
}

func (s *subject) fleetMember(issuer *mint.Issuer, i int) (*mint.Credential, error) {
	values := maps.Clone(s.params)
	maps.Copy(values, s.audit.Holder)
	values[s.audit.Vary] = fmt.Sprintf("h%d", i)
	seed := newSeed()
	public, err := publicUser(seed)
	if err != nil {
		return nil, err
	}
	scope, err := compile.NewScope(s.contract, s.topology, s.profile, compile.Input{Values: values, UserKey: public})
	if err != nil {
		return nil, err
	}
	set, err := compile.Compile(scope, "")
	if err != nil {
		return nil, err
	}
	if n := len(set.Pub.Allow) + len(set.Pub.Deny) + len(set.Sub.Allow) + len(set.Sub.Deny); n != s.audit.Rows {
		return nil, fmt.Errorf("entries of a member of the fleet, got %d, want %d", n, s.audit.Rows)
	}
	tags, err := scope.Tags()
	if err != nil {
		return nil, err
	}
	return issuer.Mint(s.request(compiled{set, tags}, seed))
}

// runChild runs a job in a process of its own, on one core.
func runChild(ctx context.Context, j auditJob) (r result, err error) {
	text, err := json.Marshal(j)
	if err != nil {
		return r, err
	}
	self, err := os.Executable()
	if err != nil {
		return r, err
	}
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(ctx, self)
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", jobVariable+"="+string(text))
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return r, fmt.Errorf("%w: %s", err, errs.Bytes())
	}
	return r, json.Unmarshal(out.Bytes(), &r)
}
