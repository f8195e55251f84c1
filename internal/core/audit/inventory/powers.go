package inventory

import (
	"fmt"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Powers is what a user may do on the server. Users who may do the same share one value, so do not change it.
type Powers struct {
	subject.Permissions
	Ignored        []string               // one reason for each entry that the server ignores
	Responses      bool                   // allow_responses
	ResponseLimits jwt.ResponsePermission // spelled as by [contract.ResponseLimits.Normal]
	Unknown        bool                   // the permissions may be in a scoped key of an account that is not in the input

	System      bool // true in the system account
	SystemKnown bool // the input names the system account
	NoJetStream bool // no JetStream answers this user
	MQTTOnly    bool
	LongAcks    bool   // true if one of the servers has js_ack_fc_v2
	Aliases     bool   // true if the account imports or maps a subject of the server under another name
	Domain      string // JetStream domain of the server whose configuration defines the user
}

// NewPowers reads permissions as the server does.
func NewPowers(p jwt.Permissions) *Powers {
	perms, ignored := subject.Read(subject.Texts{Allow: p.Pub.Allow, Deny: p.Pub.Deny}, subject.Texts{Allow: p.Sub.Allow, Deny: p.Sub.Deny})
	may := &Powers{Permissions: perms, Responses: p.Resp != nil}
	if p.Resp != nil {
		may.ResponseLimits = jwt.ResponsePermission(contract.ResponseLimits(*p.Resp).Normal())
	}
	for _, err := range ignored {
		may.Ignored = append(may.Ignored, err.Error())
	}
	if may.Responses && may.Pub.Open() {
		may.Pub.AllowNone = true // like nats-server's validateResponsePermissions: allow only responses
	}
	return may
}

// AppendKey appends a cache key for p. Two Powers have the same key exactly if they are equal.
func (p *Powers) AppendKey(key []byte) []byte {
	for _, flag := range []bool{p.Pub.AllowNone, p.Sub.AllowNone, p.Responses, p.Unknown, p.System, p.SystemKnown, p.NoJetStream,
		p.MQTTOnly, p.LongAcks, p.Aliases} {
		if key = append(key, '-'); flag {
			key = append(key, '+')
		}
	}
	if p.Responses {
		key = append(key, contract.ResponseLimits(p.ResponseLimits).String()...)
	}
	for _, list := range [][]subject.Entry{p.Pub.Allow, p.Pub.Deny, p.Sub.Allow, p.Sub.Deny} {
		key = append(key, '\n') // entries never contain white space
		for _, e := range list {
			key = append(append(key, e.Pattern...), ' ')
			key = append(append(key, e.Queue...), '\t')
		}
	}
	return fmt.Appendf(key, "\n%q %q", p.Ignored, p.Domain)
}
