package refmesh

import "time"

// profile has the claims of one kind of user. The lists are in the form that expand reads, and their order is our own.
type profile struct {
	name, tags     string
	pub, deny, sub string
	lifetime       time.Duration
}

const principalTags = "owner:{owner} actor:{key} principal:{o.a}"

// readers are the names of the eight consumers with which one connection reads history.
const readers = "hist_{key}_{0,1,2,3,4,5,6,7}"

// Every agent, observer and admin has these, in both versions.
const everyone = `
	$JS.API.INFO
	$JS.FC.>
	$JS.API.STREAM.INFO.CHAT_{s}
	$JS.API.STREAM.INFO.KV_cotal_{presence,channels}_{s}
	$JS.API.STREAM.MSG.GET.KV_cotal_channels_{s}
	$JS.API.CONSUMER.{CREATE,INFO}.KV_cotal_{presence,channels}_{s}.>
`

// Agents have these in both versions.
const (
	everyAgent = everyone + `
	$JS.API.STREAM.{INFO,MSG.GET}.KV_cotal_delivery_{s}
	$JS.API.CONSUMER.{INFO,MSG.NEXT}.TASK_{s}.svc_{role}
	$JS.ACK.TASK_{s}.svc_{role}.>
`
	agentDeny = `
	$JS.API.CONSUMER.CREATE.{DM,TASK,DLV}_{s}
	$JS.API.CONSUMER.{CREATE,DURABLE.CREATE}.{DM,TASK,DLV}_{s}.>
`
)

// Observers and admins have everyObserver in both versions, and admins have everyAdmin too.
const (
	everyObserver = everyone + `
	$JS.API.CONSUMER.CREATE.CHAT_{s}
	$JS.API.CONSUMER.{CREATE,INFO,MSG.NEXT}.CHAT_{s}.>
	$JS.ACK.CHAT_{s}.>
	$JS.API.STREAM.{INFO,MSG.GET}.KV_cotal_membership_{s}
	$JS.API.CONSUMER.{CREATE,INFO}.KV_cotal_membership_{s}.>
`
	everyAdmin = `
	$JS.API.{STREAM.INFO,CONSUMER.CREATE}.DM_{s}
	$JS.API.CONSUMER.{CREATE,INFO,MSG.NEXT}.DM_{s}.>
	$JS.ACK.DM_{s}.>
`
)

// The current agent, observer and admin follow the reference at its release 0.163 or later, with the stream EVP for event payloads.
// The agent has no capabilities and no issued generation, so it calls endpoints on ep.one and not on ep.v1.one. Its commands are those of
// packages/core/src/endpoint-grants.ts@0442b5df.
const (
	payloadReader = `
	$JS.API.STREAM.INFO.EVP_{s}
	$JS.API.CONSUMER.{INFO,MSG.NEXT,DELETE}.EVP_{s}.` + readers + "\n"

	currentObserver = everyObserver + payloadReader + `
	$JS.API.DIRECT.GET.KV_cotal_membership_{s}
	$JS.API.STREAM.{INFO,MSG.GET}.KV_cotal_delivery_{s}
	$JS.API.CONSUMER.DELETE.CHAT_{s}.` + readers + "\n"
)

var agent = profile{
	name: "agent", tags: principalTags, deny: agentDeny,
	pub: everyAgent + payloadReader + `
	cotal.{s}.chat.{o.a}.{channel}
	cotal.{s}.{inst.*.*,svc.*,evp}.{o.a}
	cotal.{s}.{ctl.delivery,live.manager,live.delivery,take.{role}}.{o.a}
	cotal.{s}.ep.one.*.describe.{o.a}.{uid}.*
	cotal.{s}.ep.one.delivery.{join,leave,list}.{o.a}.{uid}.*
	cotal.{s}.ep.one.manager.{stop,turn-pending,turn-yield}.self.{o.a}.{uid}.*
	$KV.cotal_presence_{s}.{o.a}
	$JS.API.STREAM.INFO.TASK_{s}
	$JS.API.DIRECT.GET.KV_cotal_{presence,channels}_{s}
	$JS.API.DIRECT.GET.EPC_{s}.cotal.{s}.epc.>
	$JS.API.CONSUMER.CREATE.CHAT_{s}.chathist_{o-a}-{uid}.cotal.{s}.chat.*.*.{channel}
	$JS.API.CONSUMER.{INFO,MSG.NEXT,DELETE}.CHAT_{s}.chathist_{o-a}-{uid}
	$JS.API.CONSUMER.{INFO,MSG.NEXT}.{DM_{s}.dm,DLV_{s}.dlv}_{o-a}-{uid}
	$JS.ACK.{DM_{s}.dm,DLV_{s}.dlv}_{o-a}-{uid}.>
	$JS.API.CONSUMER.CREATE.EVP_{s}.` + readers + ".cotal.{s}.evp.{owner}.*",
	sub: `
	_INBOX_{key}.>
	cotal.{s}.{ctl.delivery,live.manager,live.delivery,take.{role}}.{o.a}.>
	cotal.{s}.chat.*.*.{channel}
	cotal.{s}.evp.{owner}.*
	cotal.{s}.ep.reply.*.*.*.{o.a}.{uid}.*`,
}

var observer = profile{
	name: "observer", tags: principalTags,
	pub: currentObserver + "$JS.API.CONSUMER.CREATE.EVP_{s}." + readers + ".cotal.{s}.evp.{owner}.*",
	sub: "_INBOX_{key}.> cotal.{s}.chat.> cotal.{s}.evp.{owner}.*",
}

var admin = profile{
	name: "admin", tags: principalTags,
	pub: currentObserver + everyAdmin + `
	$JS.API.CONSUMER.DELETE.DM_{s}.` + readers + `
	$JS.API.CONSUMER.CREATE.EVP_{s}.` + readers + ".cotal.{s}.evp.>",
	sub: "_INBOX_{key}.> cotal.{s}.{chat,inst,svc,evp}.>",
}

// delivery follows packages/core/src/provision.ts@01bf2e8e, and so does membershipObserver.
var delivery = profile{
	name: "delivery", tags: principalTags, lifetime: 24 * time.Hour,
	pub: `
	$JS.API.INFO
	$JS.FC.>
	$JS.API.STREAM.INFO.{CHAT,INBOX,DLV,EPT_REQ}_{s}
	$JS.API.STREAM.{INFO,MSG.GET}.{TASK,EPT,KV_cotal_records}_{s}
	$JS.API.STREAM.MSG.DELETE.{INBOX,TASK}_{s}
	$JS.API.STREAM.{INFO,MSG.GET}.KV_cotal_{presence,channels,members,acl,delivery,anycast}_{s}
	$JS.API.CONSUMER.{CREATE,INFO,DELETE}.KV_cotal_{presence,channels,members,acl,delivery,anycast}_{s}.>
	$JS.API.STREAM.CREATE.KV_cotal_anycast_{s}
	$JS.API.DIRECT.GET.KV_cotal_anycast_{s}.>
	$JS.API.CONSUMER.CREATE.CHAT_{s}
	$JS.API.CONSUMER.{CREATE,DURABLE.CREATE,INFO,MSG.NEXT,DELETE}.CHAT_{s}.>
	$JS.API.CONSUMER.CREATE.INBOX_{s}.reader.>
	$JS.API.CONSUMER.{DURABLE.CREATE,INFO,MSG.NEXT,DELETE}.INBOX_{s}.reader
	$JS.API.CONSUMER.CREATE.EPT_REQ_{s}.timerw_{s}.cotal.{s}.ept.*.*.*.*.schedule
	$JS.API.CONSUMER.{DURABLE.CREATE,INFO,MSG.NEXT}.EPT_REQ_{s}.timerw_{s}
	$JS.ACK.{CHAT_{s},INBOX_{s}.reader,EPT_REQ_{s}.timerw_{s}}.>
	$KV.cotal_{members,anycast}_{s}.>
	$KV.cotal_delivery_{s}.lease.*
	cotal.{s}.ept.*.*.*.*.armed
	cotal.{s}.{dinbox,dlv}.*.*.*
	cotal.{s}.inst.*.*.{o.a}
	cotal.{s}.{ctl.delivery,ctl.delivery-admin,live.delivery,take.*}.*.*.reply.>`,
	sub: "_INBOX_{key}.> cotal.{s}.{ctl.delivery,ctl.delivery-admin,live.delivery,take.*}.*.*",
}

// membershipObserver may list and follow the connections of one account.
func membershipObserver(account string) profile {
	return profile{
		name: "membership-observer", lifetime: 30 * 24 * time.Hour,
		pub: "$SYS.REQ.ACCOUNT." + account + ".CONNZ",
		sub: "_INBOX.cotal-membership.> $SYS.ACCOUNT." + account + ".{CONNECT,DISCONNECT}",
	}
}

// The v0.3 profiles follow a late provision.ts from before owners and actors. We could not tell whether it is exactly release 0.9.0.
const v03Reader = everyObserver + "$JS.API.CONSUMER.DELETE.{CHAT,KV_cotal_channels,KV_cotal_membership}_{s}.>\n"

var v03Agent = profile{
	name: "agent", deny: agentDeny,
	pub: everyAgent + `
	cotal.{s}.chat.{key}.{channel}
	cotal.{s}.{inst.*,svc.*,ctl.self,ctl.delivery}.{key}
	$KV.cotal_presence_{s}.{key}
	$JS.API.CONSUMER.CREATE.CHAT_{s}.chathist_{key}.cotal.{s}.chat.*.{channel}
	$JS.API.CONSUMER.{INFO,MSG.NEXT,DELETE}.CHAT_{s}.chathist_{key}
	$JS.API.CONSUMER.{INFO,MSG.NEXT}.{DM_{s}.dm,DLV_{s}.dlv}_{key}
	$JS.ACK.{DM_{s}.dm,DLV_{s}.dlv}_{key}.>`,
	sub: "_INBOX_{key}.> cotal.{s}.ctl.delivery.{key}.> cotal.{s}.ctl.self.{key}.reply.> cotal.{s}.chat.*.{channel}",
}

var v03Observer = profile{name: "observer", pub: v03Reader, sub: "_INBOX_{key}.> cotal.{s}.chat.>"}

var v03Admin = profile{
	name: "admin",
	pub:  v03Reader + everyAdmin + "$JS.API.CONSUMER.DELETE.DM_{s}.>",
	sub:  "_INBOX_{key}.> cotal.{s}.>",
}
