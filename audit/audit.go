// Package audit reports what credentials, server configurations and contracts really allow on nats-server. Each finding has a code, a
// severity, a cause and, if it is about a permission, an example subject (the witness).
//
// It checks the permissions that the server would read, not the contract rows that produced them, so it also catches bugs in the compiler. Input
// that it cannot check is a finding (A013). An unreadable file is an error with a position, and the other files are still audited. It
// never prints a seed or a JWT.
//
// [Paths] and [Bytes] audit what exists, and [Contract] a policy or contract. Each returns a [Report], which passes if [Report.Errors] is 0
// and [Report.Failed] is empty. [github.com/cotalctl/cotalctl/spaces.Check] also runs a policy's own tests.
//
// This package has the API (start in audit.go), waivers, baselines and the output formats. The checks and their messages are elsewhere:
//
//	internal/core/audit/checks      the generic checks, codes A001 and up
//	internal/core/audit/invariants  the kinds of invariant that a contract may state
//	internal/core/audit/inventory   reads the files
//	internal/core/audit/grantee     finds each user's profile, spaces and rows
//	internal/core/audit/deputy      computes what a user can make the server publish
package audit

import (
	"io"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// Config sets the contract, the clock and the limits of an audit.
type Config struct {
	Contract *contract.Contract // nil runs only the generic checks
	// Unnamed is true if Contract is only a default. [Paths] then drops it if no input belongs to it, and uses another embedded contract
	// if the credentials name one.
	Unnamed  bool
	Topology string    // a topology of the contract; "" selects the default
	Space    string    // the space for which the contract is compiled; "" selects a sample name
	Now      time.Time // zero turns off the checks that need a clock
	Stdin    io.Reader // read by [Paths] for the path "-"; if nil, "-" is a file name
	// Stream reads "-" and pipes, up to a limit in bytes (most). If it is set, Stdin is not used. If it is nil, pipes are refused.
	Stream func(path string, most int64) ([]byte, error)
	// ControlLine is the max_control_line of the servers. If it is 0, the limit comes from the server configurations in the input.
	ControlLine int
	// ServerVersion is the version of all servers, such as "2.15.4". Without it or running servers, the audit assumes the worst supported one.
	ServerVersion string
	// Provisioned lists the operator and account JWTs in space directories. [Paths] links users to these JWTs but does not audit the JWTs.
	Provisioned []string
	Rules       Ruler // the user's own rules; may be nil
	// NoDeputies leaves Report.Deputies empty. That table lists every store for every user; the findings do not need it.
	NoDeputies bool
	// AllTopologies makes [Contract] go on to the other topologies although Topology names one.
	AllTopologies bool
	// AllEnvironments makes [Contract] audit every environment of a policy, and not only the one that it was loaded for.
	AllEnvironments bool
	// OnlyGrants makes [Contract] leave out the users that a policy has as found. The policy grants them nothing.
	OnlyGrants bool
	// Cache is for a caller in this module that reads the same files itself. It may be nil.
	Cache *inventory.Cache
	// Others is for a caller in this module that knows another implementation's files. It may be nil.
	Others inventory.Recognizer
	// Seen is for a caller in this module that has asked running servers. [Paths] audits their answers beside the paths. It may be nil.
	Seen any
}

// Paths audits files and directories: .creds files, JWTs, nsc stores, server configurations, ConfigMaps and compiled sets. Their order does
// not matter. Other files in a directory are skipped. Unreadable files are returned as [matrix.Problems], together with a report on the
// rest. If no file could be read, the report is nil. It reads no policy: load that with [matrix.LoadFile], and call [Contract].
func Paths(cfg Config, paths []string) (*Report, error) {
	r, err := newRun(cfg)
	if err != nil {
		return nil, err
	}
	estate, err := inventory.Read(inventory.Options{Stdin: cfg.Stdin, Stream: cfg.Stream, Provisioned: cfg.Provisioned, Cache: cfg.Cache,
		Others: cfg.Others, Seen: inventory.SeenIn(cfg.Seen)}, paths...)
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

// chooseContract picks the contract when the caller named none: the one that the credentials name, else the default if the input belongs to
// it, else none. It returns a run for that contract.
func (r *run) chooseContract(estate *inventory.Estate) (_ *run, err error) {
	cfg, name := r.cfg, r.Contract.Name
	evidence := problem.Redact(r.Contract.Evidence(estate))
	if stated := grantee.StatedContract(estate); stated != name && slices.Contains(matrix.EmbeddedNames(), stated) {
		name, evidence, cfg.Topology = stated, "the credentials name it", ""
		if cfg.Contract, err = matrix.Embedded(stated); err != nil {
			return nil, err
		}
	}
	why := "checked against contract " + name + ": " + clean(evidence) + "; use --contract none to audit without a contract"
	if evidence == "" {
		why, cfg.Contract = "only the general checks ran; use --contract to add those of a policy or contract", nil
	}
	if cfg.Contract != r.cfg.Contract {
		if r, err = newRun(cfg); err != nil {
			return nil, err
		}
	}
	r.report.why = why
	return r, nil
}

// Bytes is like [Paths] for the content of one file. Findings and errors use name as the file name.
func Bytes(cfg Config, name string, data []byte) (*Report, error) {
	r, err := newRun(cfg)
	if err != nil {
		return nil, err
	}
	r.OneFile = true
	return r.estate(inventory.ReadBytes(name, data))
}
