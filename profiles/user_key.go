package profiles

import (
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// userKey reads "is: user-key".
func userKey(p *contract.Param, m source.Map) {
	is := m.Get("is")
	if !is.Given() {
		return
	}
	is.OneOf(contract.DefaultUserKey)
	if p.Default != nil || p.From != "" || p.Optional {
		is.Reject(`"is" excludes default, from and optional`, "remove them: the value is always the user's key")
	}
	p.Default, p.IsUserKey = contract.DefaultUserKey, true
}

// checkUserKey refuses the parameter just read if an earlier one already has "is: user-key".
func checkUserKey(p *contract.Profile, last source.Field) {
	if first := contract.KeyParam(p); p.Params[len(p.Params)-1].IsUserKey && first != last.Name {
		last.Key.Reject("only one parameter can be the user's key", "use {"+first+"}")
	}
}
