package inventory

import (
	"fmt"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/subject"
)

// Powers is what a user may do on the server. Users who may do the same share one value, so do not change it.
type Powers struct {
	subject.Permissions
	Ignored   []string // why the server ignores an entry that was written
	Responses bool     // allow_responses
	Unknown   bool     // a scoped key may hold the permissions, and its account was not given

	System      bool // in the system account
	SystemKnown bool // some file says which account that is
	NoJetStream bool // no JetStream answers this user
	MQTTOnly    bool
	LongAcks    bool   // one of its servers has js_ack_fc_v2
	Aliases     bool   // its account imports or maps a subject of the server under another name
	Domain      string // the JetStream domain of the server that configures it
}

// NewPowers reads permissions as the server does.
func NewPowers(p jwt.Permissions) *Powers {
	perms, ignored := subject.Read(subject.Texts{Allow: p.Pub.Allow, Deny: p.Pub.Deny}, subject.Texts{Allow: p.Sub.Allow, Deny: p.Sub.Deny})
	may := &Powers{Permissions: perms, Responses: p.Resp != nil}
	for _, err := range ignored {
		may.Ignored = append(may.Ignored, err.Error())
	}
	if may.Responses && may.Pub.Open() {
		may.Pub.AllowNone = true // nats-server validateResponsePermissions: responses, and nothing else
	}
	return may
}

// AppendKey appends a text that is equal for equal powers, and for no others.
func (p *Powers) AppendKey(key []byte) []byte {
	for _, flag := range []bool{p.Pub.AllowNone, p.Sub.AllowNone, p.Responses, p.Unknown, p.System, p.SystemKnown, p.NoJetStream,
		p.MQTTOnly, p.LongAcks, p.Aliases} {
		if key = append(key, '-'); flag {
			key = append(key, '+')
		}
	}
	for _, list := range [][]subject.Entry{p.Pub.Allow, p.Pub.Deny, p.Sub.Allow, p.Sub.Deny} {
		key = append(key, '\n') // no entry holds white space
		for _, e := range list {
			key = append(append(key, e.Pattern...), ' ')
			key = append(append(key, e.Queue...), '\t')
		}
	}
	return fmt.Appendf(key, "\n%q %q", p.Ignored, p.Domain)
}
