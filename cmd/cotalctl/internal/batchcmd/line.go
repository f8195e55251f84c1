package batchcmd

import (
	"encoding"
	"errors"
	"maps"
	"math"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/mintcmd"
	"github.com/cotalctl/cotalctl/internal/cli/spacecmd"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/cotalcmd"
	"github.com/cotalctl/cotalctl/internal/tool/batch"
)

// batchLine is a line, parsed into the command that it names.
type batchLine struct {
	cmd    any // such as *mintcmd.MintCmd
	params record.Params
	pos    problem.Pos
	at     map[string]problem.Pos // position of each value, by key
	n      int                    // index from 0, not counting blank lines
	result batch.Result

	needs []*batchLine // for a mint line: the earlier lines that provision its space and user
	ahead bool         // true under --plan if an earlier line would write the input file
}

// holderCmd is the command "provision principal" or "provision endpoint".
type holderCmd struct{ lifecycle string }

// batchCommands maps a command's name to its constructor, which also returns the destination of each JSON key.
var batchCommands = map[string]func(l *batchLine) (cmd any, keys map[string]any){
	"provision space": func(*batchLine) (any, map[string]any) {
		c := &spacecmd.ProvisionSpaceCmd{}
		return c, map[string]any{"contract": &c.Contract, "topology": &c.Topology, "deployment": &c.Deployment, "replicas": &c.Replicas,
			"max-bytes": &c.MaxBytes, "max-age": &c.MaxAge, "shares": &c.Shares, "force": &c.Force}
	},
	"provision principal": func(l *batchLine) (any, map[string]any) { return holderCmd{record.Principal}, l.paramKeys() },
	"provision endpoint":  func(l *batchLine) (any, map[string]any) { return holderCmd{record.Endpoint}, l.paramKeys() },
	"mint": func(l *batchLine) (any, map[string]any) {
		c := &mintcmd.MintCmd{}
		return c, joinKeys(l.paramKeys(), map[string]any{"profile": required{&c.Profile}, "out": required{&c.Out}, "account": &c.Account,
			"scoped": &c.Scoped, "key": &c.Key, "ttl": &c.TTL, "gate": &c.Gate, "no-context": &c.NoContext, "set-id": &l.params.IDs})
	},
	"revoke": func(*batchLine) (any, map[string]any) {
		c := &mintcmd.RevokeCmd{}
		return c, map[string]any{"user": required{&c.User}, "account": &c.Account}
	},
	"principal activate": func(l *batchLine) (any, map[string]any) {
		c := &cotalcmd.PrincipalActivateCmd{}
		return c, joinKeys(l.paramKeys(), grantKeys(&c.GrantFlags), map[string]any{"name": required{&c.Name}, "subject": &c.Subject,
			"reads": &c.Reads, "view": &c.View, "out": &c.Out, "ttl": &c.TTL, "secret-out": &c.SecretOut})
	},
	"principal retire": func(*batchLine) (any, map[string]any) {
		c := &cotalcmd.PrincipalRetireCmd{}
		return c, map[string]any{"name": required{&c.Name}, "subject": &c.Subject, "uid": &c.UID}
	},
	"endpoint add": func(*batchLine) (any, map[string]any) {
		c := &cotalcmd.EndpointAddCmd{}
		return c, joinKeys(grantKeys(&c.GrantFlags), map[string]any{"endpoint": &c.Endpoint, "commands": &c.Commands, "action": &c.Action,
			"pool": &c.Pool, "file": &c.File, "instance": &c.Instance, "owner": &c.Owner, "revise-traits": &c.ReviseTraits,
			"runs": &c.Runs, "out": &c.Out, "ttl": &c.TTL})
	},
}

// required wraps the destination of a mandatory key.
type required struct{ text *string }

func (l *batchLine) paramKeys() map[string]any {
	return map[string]any{"set": &l.params, "params": &l.params.Params}
}

func grantKeys(f *cotalcmd.GrantFlags) map[string]any {
	return map[string]any{"channel": &f.Channel, "read": &f.Read, "role": &f.Role, "call": &f.Call, "any-target": &f.AnyTarget}
}

func joinKeys(all ...map[string]any) map[string]any {
	for _, more := range all[1:] {
		maps.Copy(all[0], more)
	}
	return all[0]
}

// parseBatchLine parses a line. On error it still returns the parts that it could read.
func parseBatchLine(line batch.Line) (*batchLine, error) {
	l := &batchLine{pos: line.Pos, at: map[string]problem.Pos{}, result: batch.Result{Line: line.Pos.Line}}
	if line.Err != nil {
		return l, line.Err
	}
	report := &source.Report{}
	if root := source.Parse(report, line.Pos.File, line.Text); root.Given() {
		l.read(root)
	}
	problems, _ := errors.AsType[problem.Problems](report.Err())
	for _, p := range problems {
		p.Pos.Line = l.pos.Line
	}
	for _, positions := range []map[string]problem.Pos{l.at, l.params.Inline.Pos} {
		for key, pos := range positions {
			pos.Line = l.pos.Line
			positions[key] = pos
		}
	}
	return l, problems.Err()
}

func (l *batchLine) read(root source.Node) {
	names := sorted.Keys(batchCommands)
	if !root.Has("command") {
		root.Reject(`key "command" is missing; it must be `+source.Known(names), "see cotalctl explain batch")
	}
	for _, f := range root.Entries() {
		if l.at[f.Name] = f.Value.Pos(); f.Name == "command" {
			l.result.Command = f.Value.OneOf(names...)
		}
	}
	newCommand := batchCommands[l.result.Command]
	if newCommand == nil {
		return
	}
	var keys map[string]any
	l.cmd, keys = newCommand(l)
	keys["command"], keys["space"] = new(string), required{&l.result.Space}
	names = sorted.Keys(keys)
	m := root.Map(names...)
	for _, key := range names {
		if to, ok := keys[key].(required); ok {
			*to.text = m.Need(key).Text()
		} else if n := m.Get(key); n.Given() {
			readValue(n, keys[key])
		}
	}
}

func readValue(n source.Node, to any) {
	switch to := to.(type) {
	case *string:
		*to = n.Text()
	case *bool:
		*to = n.Bool()
	case *int:
		*to = int(n.Int(1, math.MaxInt32))
	case **int:
		*to = new(int(n.Int(1, math.MaxInt32)))
	case *[]string:
		for _, item := range n.OneOrMore() {
			*to = append(*to, item.Text())
		}
	case *record.Params:
		if !n.IsMap() {
			n.Wrong("an object of parameters")
		}
		to.Inline.Values, to.Inline.Pos = n.Params()
	case encoding.TextUnmarshaler:
		if text := n.Text(); text != "" {
			if err := to.UnmarshalText([]byte(text)); err != nil {
				n.Reject(n.Name()+", "+err.Error(), "")
			}
		}
	}
}

// outputs are the files that the line writes, by key.
func (l *batchLine) outputs() map[string]string {
	out := map[string]string{}
	switch c := l.cmd.(type) {
	case *mintcmd.MintCmd:
		out["out"] = c.Out
	case *cotalcmd.PrincipalActivateCmd:
		out["out"], out["secret-out"] = c.Out, c.SecretOut
	case *cotalcmd.EndpointAddCmd:
		out["out"] = c.Out
	}
	maps.DeleteFunc(out, func(_, file string) bool { return file == "" })
	return out
}
