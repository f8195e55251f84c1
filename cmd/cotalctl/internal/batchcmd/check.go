package batchcmd

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/mintcmd"
	"github.com/cotalctl/cotalctl/internal/cli/spacecmd"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/cotalcmd"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/tool/batch"
)

// fileCheck is the state of checking a batch file before it runs.
type fileCheck struct {
	*batchRun
	spaces  map[string]checkedSpace
	written map[string]int // line number by output file
}

type checkedSpace struct {
	contract *contract.Contract
	topology *contract.Topology
	err      error // if set, it was reported at the first line that names this space
}

// ending identifies the user, credential file or principal that a line revokes or retires.
type ending struct{ space, kind, name string }

// checkFile validates a batch file without contacting a server, and counts its lines.
func (r *batchRun) checkFile(all iter.Seq[batch.Line]) (n int, err error) {
	r.ends = map[ending]int{}
	check := &fileCheck{r, map[string]checkedSpace{}, map[string]int{}}
	var problems problem.Problems
	for line := range all {
		l, err := parseBatchLine(line)
		if err == nil {
			err = cmp.Or(l.check(), check.files(l), r.checkTwins(l), check.command(l))
		}
		if n++; err != nil {
			problems = append(problems, l.problems(err)...)
		}
		if len(problems) >= show.MostLines || r.app.Ctx.Err() != nil {
			break
		}
	}
	return n, cmp.Or(r.app.Ctx.Err(), problems.Err())
}

// problems converts err to a list of problems. A problem without a position gets that of the line.
func (l *batchLine) problems(err error) problem.Problems {
	problems, ok := errors.AsType[problem.Problems](err)
	if one, single := errors.AsType[*problem.Problem](err); !ok && single {
		problems = problem.Problems{one}
	} else if !ok {
		problems = problem.Problems{{What: err.Error(), Hint: show.HintOf(err)}}
	}
	for _, p := range problems {
		p.Pos = cmp.Or(p.Pos, l.pos)
	}
	return problems
}

func (l *batchLine) problem(key, hint, format string, args ...any) error {
	return &problem.Problem{Pos: cmp.Or(l.at[key], l.pos), What: fmt.Sprintf(format, args...), Hint: hint}
}

// check rejects arguments that the single command accepts but a batch does not.
func (l *batchLine) check() error {
	switch c := l.cmd.(type) {
	case *mintcmd.RevokeCmd:
		if c.User == jwt.All || nkeys.IsValidPublicAccountKey(c.User) {
			return l.problem("user", "use cotalctl revoke for that", "a batch can revoke only single users, not all users or a signing key")
		}
	case *cotalcmd.EndpointAddCmd:
		if c.File == "-" {
			return l.problem("file", "", "file must be a file name, not -")
		}
	}
	for key, file := range l.outputs() {
		if file == "-" {
			return l.problem(key, "", "%s must be a file name, not -", key)
		}
	}
	return nil
}

// fileID returns the absolute path of a file, with symbolic links resolved in those parent folders that exist.
func fileID(path string) string {
	path, _ = filepath.Abs(path)
	folder, rest := filepath.Dir(path), filepath.Base(path)
	for {
		if target, err := filepath.EvalSymlinks(folder); err == nil || folder == filepath.Dir(folder) {
			return filepath.Join(cmp.Or(target, folder), rest)
		}
		folder, rest = filepath.Dir(folder), filepath.Join(filepath.Base(folder), rest)
	}
}

func (l *batchLine) sameFile(key string, earlier int) error {
	return l.problem(key, "give each line a file of its own", "%s is also written by line %d", show.Path(l.outputs()[key]), earlier)
}

func (f *fileCheck) files(l *batchLine) error {
	outputs := l.outputs()
	for _, key := range sorted.Keys(outputs) {
		id := fileID(outputs[key])
		if earlier := f.written[id]; earlier != 0 {
			return l.sameFile(key, earlier)
		}
		f.written[id] = l.pos.Line
		if err := f.notEnded(l, key, "file", id); err != nil {
			return err
		}
	}
	return nil
}

// checkTwins rejects a new space or file whose path differs only by case from that of an earlier line, or from one on the disk.
func (r *batchRun) checkTwins(l *batchLine) error {
	paths := l.outputs()
	if _, makes := l.cmd.(*spacecmd.ProvisionSpaceCmd); makes {
		paths["space"] = filepath.Join(r.Dir, "spaces", l.result.Space)
	}
	for _, key := range sorted.Keys(paths) {
		if twins := r.paths.Claim(fileID(paths[key])); twins != nil {
			return l.problem(key, files.TwinHint, "%s", twins)
		}
	}
	return nil
}

// notEnded rejects a line that creates something which an earlier line revokes or retires.
func (f *fileCheck) notEnded(l *batchLine, key, kind, name string) error {
	if earlier := f.ends[ending{l.result.Space, kind, name}]; earlier != 0 {
		return l.problem(key, "put the two lines into two files", "line %d revokes or retires this %s, so a second run would do the same to the new one", earlier, kind)
	}
	return nil
}

func (f *fileCheck) command(l *batchLine) error {
	name := l.result.Space
	s, known := f.spaces[name]
	if _, makes := l.cmd.(*spacecmd.ProvisionSpaceCmd); makes || !known {
		s.contract, s.topology, s.err = f.contractOf(l)
		if f.spaces[name] = s; s.err != nil {
			return l.problem("space", show.HintOf(s.err), "%s", show.ErrorLines(s.err)[0].Text)
		}
	}
	switch c := l.cmd.(type) {
	case *mintcmd.RevokeCmd:
		f.ends[ending{name, "user", c.User}], f.ends[ending{name, "file", fileID(c.User)}] = l.pos.Line, l.pos.Line
	case *cotalcmd.PrincipalRetireCmd:
		f.ends[ending{name, "principal", principalID(c.PrincipalFlags)}] = l.pos.Line
	case *cotalcmd.EndpointAddCmd:
		_, err := c.Registration(f.app)
		return err
	}
	if s.contract == nil {
		return nil
	}
	return f.parameters(l, s)
}

// contractOf loads the contract of a line's space. A load error is ignored for a revocation, which needs no contract.
func (f *fileCheck) contractOf(l *batchLine) (*contract.Contract, *contract.Topology, error) {
	c, makes := l.cmd.(*spacecmd.ProvisionSpaceCmd)
	rec, err := record.Read(f.Dir, l.result.Space)
	if err == nil && !makes && rec.Contract == "" {
		_, rec, err = record.Open(f.Dir, l.result.Space) // called for its error, which names the missing part
	}
	if err != nil {
		return nil, nil, err
	} else if !makes {
		ct, t, err := f.shared.Load(record.Choice{}, rec)
		if _, revokes := l.cmd.(*mintcmd.RevokeCmd); revokes {
			err = nil
		}
		return ct, t, err
	}
	req, err := c.Fill(space.Request{})
	if err != nil {
		return nil, nil, err
	}
	ct, t, err := f.shared.Load(req.Choice, rec)
	if err == nil {
		err = record.CheckName(ct, l.result.Space)
	}
	return ct, t, err
}

func (f *fileCheck) parameters(l *batchLine, s checkedSpace) error {
	var profile string
	switch c := l.cmd.(type) {
	case *cotalcmd.PrincipalActivateCmd:
		_, err := c.Activation(api.Operation{}, s.contract, l.result.Space, l.params)
		return cmp.Or(err, f.notEnded(l, "name", "principal", principalID(c.PrincipalFlags)))
	case holderCmd:
		if s.contract.Lifecycles[c.lifecycle] == nil {
			return l.problem("command", "", "contract %s declares no lifecycle %q", s.contract.Name, c.lifecycle)
		}
		profile = s.contract.Lifecycles[c.lifecycle].Profile
	case *mintcmd.MintCmd:
		profile = c.Profile
	default:
		return nil
	}
	p, err := record.FindProfile(s.contract, profile)
	if err != nil {
		return l.problem("profile", show.HintOf(err), "%s", err)
	}
	in, err := l.params.Input(p, l.result.Space)
	if c, ok := l.cmd.(*mintcmd.MintCmd); err != nil || ok && c.Scoped != "" { // the scoped key supplies the other parameters
		return err
	}
	if _, err := credential.NewScope(s.contract, s.topology, p, in); err != nil {
		return err
	}
	return f.notEnded(l, "profile", "user", credential.Order{Contract: s.contract, Profile: p, Input: in}.UserName())
}

// principalID identifies a principal exactly as the line spells it.
func principalID(f cotalcmd.PrincipalFlags) string { return f.Subject + "\n" + f.Name }

// actorOf returns the part of the name that every spelling of a principal shares. It returns false if cmd names no principal.
func actorOf(cmd any) (string, bool) {
	var name string
	switch c := cmd.(type) {
	case *cotalcmd.PrincipalActivateCmd:
		name = c.Name
	case *cotalcmd.PrincipalRetireCmd:
		name = c.Name
	default:
		return "", false
	}
	return name[strings.LastIndex(name, ".")+1:], true
}
