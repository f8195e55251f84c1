// Package audit judges what credentials, server configurations and contracts really admit on nats-server. Each finding has a code, a
// severity, a cause and, where something is admitted, a concrete subject as its witness.
//
// It judges the permissions that the server would read, not the rows that they came from, so a fault of the compiler cannot vouch for
// itself. What it cannot judge is a finding (A013), a file that it cannot read is an error with a position, and the rest is still
// audited. It never prints a seed or a JWT.
//
// This package has the API, the findings and their forms (text, JSON, SARIF, JUnit). The work is done below it:
//
//	internal/inventory   reads the files
//	internal/holder      sees each user by the contract: profile, spaces, rows
//	internal/checks      the generic checks
//	internal/invariants  the kinds of invariant that a contract may state
//	internal/deputy      what a user can make the server publish
package audit

import (
	"io"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/holder"
	"github.com/cotalctl/cotalctl/internal/inventory"
	"github.com/cotalctl/cotalctl/matrix"
)

// Config says what an audit judges by.
type Config struct {
	Contract *contract.Contract // nil: generic checks only
	// Unnamed says that Contract is only a default: [Paths] drops it if nothing that it reads is of that contract, and takes
	// another embedded one if the credentials state that.
	Unnamed  bool
	Topology string    // of the contract; "" is its default
	Space    string    // that the contract itself is compiled for; "" makes one up
	Now      time.Time // zero: nothing is judged by the clock
	Stdin    io.Reader // what [Paths] reads for the path "-"; if nil, "-" is the name of a file
	// Stream reads "-" and pipes, at most so many bytes, in place of Stdin. If nil, pipes are refused.
	Stream func(path string, most int64) ([]byte, error)
	// ControlLine is the max_control_line of the servers. If 0, credentials are held to the configurations that are read with them.
	ControlLine int
	// Provisioned are the operator and account JWTs of space directories. [Paths] joins users to them and does not judge them.
	Provisioned []string
	Rules       Ruler // the user's own rules; may be nil
	// NoDeputies leaves Report.Deputies empty. That table lists every store for every user; the findings do not need it.
	NoDeputies bool
}

// Paths judges files and directories: .creds files, JWTs, nsc stores, server configurations, ConfigMaps and compiled sets. Their order
// does not matter. Other files in a directory are skipped. What cannot be read is returned as [contract.Problems] beside a report on the
// rest; if nothing could be read, the report is nil.
func Paths(cfg Config, paths []string) (*Report, error) {
	r, err := newRun(cfg)
	if err != nil {
		return nil, err
	}
	estate, err := inventory.Read(inventory.Options{Stdin: cfg.Stdin, Stream: cfg.Stream, Provisioned: cfg.Provisioned}, paths...)
	if err != nil {
		return nil, err
	}
	if cfg.Unnamed && cfg.Contract != nil {
		if r, err = r.chooseContract(estate); err != nil {
			return nil, err
		}
	}
	return r.estate(estate)
}

// chooseContract returns the run for files whose contract nobody named: by the one that they state, by the default, or by none.
func (r *run) chooseContract(estate *inventory.Estate) (_ *run, err error) {
	cfg, name := r.cfg, r.Contract.Name
	evidence := contract.Redact(r.Contract.Evidence(estate))
	if stated := holder.StatedContract(estate); stated != name && slices.Contains(matrix.EmbeddedNames(), stated) {
		name, evidence, cfg.Topology = stated, "the credentials state it", ""
		if cfg.Contract, err = matrix.Embedded(stated); err != nil {
			return nil, err
		}
	}
	why := "judged by contract " + name + ": " + clean(evidence) + "; --contract none judges without one"
	if evidence == "" {
		why, cfg.Contract = "judged without a contract: nothing here states a profile of "+name+"; --contract NAME judges by one", nil
	}
	if cfg.Contract != r.cfg.Contract {
		if r, err = newRun(cfg); err != nil {
			return nil, err
		}
	}
	r.report.why = why
	return r, nil
}

// Bytes is [Paths] for the content of one file. name stands for it in findings and errors.
func Bytes(cfg Config, name string, data []byte) (*Report, error) {
	r, err := newRun(cfg)
	if err != nil {
		return nil, err
	}
	r.OneFile = true
	return r.estate(inventory.ReadBytes(name, data))
}

// Contract compiles every profile of cfg.Contract, for several samples of its parameters and two identities, and judges each set. What
// does not compile or resolve is returned as [contract.Problems] beside a report on the rest; if nothing was judged, the report is nil.
func Contract(cfg Config) (*Report, error) {
	r, err := newContractRun("audit", cfg)
	if err != nil {
		return nil, err
	}
	r.report.whole = true
	r.addHits(noOwner, r.declared())
	var samples []*holder.Holder
	for _, profile := range contract.Sorted(cfg.Contract.Profiles) {
		if profile.Builtin && cfg.Contract.Policy { // the author of a policy cannot change it
			continue
		}
		for n := range 2 {
			for u, h := range r.Contract.Samples(profile, n) {
				o := r.ownerOf(u, h)
				o.repeat, samples = n > 0, append(samples, h)
				r.record(o, u, r.judge(h), holder.Mask{})
			}
		}
	}
	r.addHits(noOwner, r.Run(samples))
	return r.done()
}
