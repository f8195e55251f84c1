package nsc

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
)

// checkLimits refuses an account whose limits keep the policy from working. apply leaves those limits to the account's owner.
func (r *rollout) checkLimits(a *account) {
	refuse := func(defeated bool, why, flags string) {
		if flags != "" {
			why += ": nsc edit account " + show.Arg(a.name) + " " + flags
		}
		if defeated {
			r.Plan().Warn(apply.Refused, apply.KindAccount, a.name, "refused: "+why)
		}
	}
	if err := a.next.invalid(); err != nil {
		refuse(true, "with the policy it would be invalid: "+err.Error(), "")
	}
	for _, l := range r.servers.links {
		refuse(a.changes && int64(len(a.next.token)) > l.nc.MaxPayload(), "its JWT would be larger than the servers' max_payload", "")
	}
	const jetStream = "--js-disk-storage -1 --js-mem-storage -1"
	limits := a.stored.Limits
	if target.HasStores(r.Req.Policy, a.role) && !limits.IsJSEnabled() { // reported as a stream problem, so that it blocks no revocation
		r.Plan().Warn(apply.Refused, apply.KindStream, a.name,
			"refused: it has no JetStream, which streams and buckets need: nsc edit account "+show.Arg(a.name)+" "+jetStream)
	}
	for _, p := range r.profilesIn(a.role) {
		needs := fmt.Sprintf(", which profile %s at %s needs", p.Name, p.Pos)
		refuse(a.stored.Expires > 0 && a.stored.Expires < r.Req.Now().Unix(), "it has expired", "--expiry 0")
		refuse(a.stored.HasExternalAuthorization(), "an auth callout decides what its users may do", "")
		refuse(limits.Conn == 0 && !p.Leaf(), "it allows no connections", "--conns -1")
		refuse(p.Leaf() && limits.LeafNodeConn == 0, "it allows no leaf nodes"+needs, "--leaf-conns -1")
		refuse(p.Bearer() && limits.DisallowBearer, "it allows no bearer tokens"+needs, "--disallow-bearer=false")
		refuse(p.Bearer() && !limits.IsJSEnabled(), "it has no JetStream for MQTT"+needs, jetStream)
		if limits.Payload >= 0 && limits.Payload < p.MaxPayload || limits.Subs >= 0 && limits.Subs < p.Subs {
			r.Plan().Warn(apply.Note, apply.KindProfile, p.Name, "account "+a.name+" has a lower limit on payload or subscriptions, which applies")
		}
	}
}
