package matrix

import (
	"fmt"
	"math"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// leastConnections leaves room for apply: it uses one connection at a time, and the server may still count the one before.
const leastConnections = 2

const defaultAccount = "main"

// readAccounts reads a list of names, or a map from each name to its limits.
func (p *policy) readAccounts(n source.Node) {
	names := asList(n)
	if n.IsMap() {
		var keys []source.Node
		p.limits = map[string]map[string]contract.Limit{}
		for _, f := range n.Fields() {
			keys, p.limits[f.Name] = append(keys, f.Key), accountLimits(f)
		}
		names = n.Build(keys)
	}
	if p.accounts = accounts(names); len(p.accounts) == 0 {
		p.accounts = []string{defaultAccount}
	}
}

func accountLimits(f source.Field) map[string]contract.Limit {
	label, limits := "account "+f.Name, map[string]contract.Limit{}
	if f.Value.IsNull() || !wantMap(f.Value, label, "write its limits as {KEY: VALUE}, such as disk: 20GiB") {
		return limits
	}
	m := f.Value.InRow(label).Map(contract.LimitConnections, contract.LimitDisk, contract.LimitMemory, contract.LimitStreams, contract.LimitConsumers)
	for key, least := range map[string]int64{contract.LimitConnections: leastConnections, contract.LimitStreams: 1, contract.LimitConsumers: 1} {
		if n := m.Get(key); n.Given() {
			limits[key] = contract.Limit{Pos: n.Pos(), Value: n.Int(least, math.MaxInt32)}
		}
	}
	for _, key := range []string{contract.LimitDisk, contract.LimitMemory} {
		if n := m.Get(key); n.Given() {
			if limits[key] = (contract.Limit{Pos: n.Pos(), Value: size(n)}); limits[key].Value < 0 {
				n.Reject(key+" cannot be negative", "leave it out for no limit")
			} else if bytes := limits[key].Value; bytes > 0 && bytes < 1024 {
				n.Reject(fmt.Sprintf("%s would allow only %d bytes", key, bytes), fmt.Sprintf("add a unit, as in %dGiB", bytes))
			}
		}
	}
	if zero := func(key string) bool { return m.Get(key).IsInt() && limits[key].Value == 0 }; zero(contract.LimitDisk) && zero(contract.LimitMemory) {
		m.Get(contract.LimitDisk).Reject("disk and memory cannot both be 0, because that turns JetStream off", "allow a little, such as disk: 1MiB")
	}
	return limits
}
