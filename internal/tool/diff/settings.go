package diff

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// Every key of a configuration is in one of three classes. It is compared in detail, it is harmless, or, if neither list has it, any change
// counts as a gain. So a key of a later server is never ignored. A key in the lists stands for that key in every block.
var (
	detailedKeys = strings.Fields(`listen host port http https http_port https_port prof_port no_auth_user user password token users
		default_permissions accounts mappings imports exports limits operator trusted resolver_preload system_account system enabled
		verify verify_and_map ca_file pinned_certs insecure allow_non_tls no_tls max_connections max_payload`)

	// harmlessKeys decide how a server logs, names itself, stores data and paces its connections, or they limit an amount.
	harmlessKeys = strings.Fields(`debug trace trace_verbose trace_headers logtime logtime_utc logfile log_file logfile_size_limit
		log_size_limit logfile_max_num log_max_num syslog max_traced_msg_len connect_error_reports reconnect_error_reports
		pidfile pid_file ports_file_dir prof_block_rate http_base_path max_closed_clients
		server_name server_tags server_metadata client_advertise advertise cluster_advertise leafnode_advertise no_advertise
		ping_interval ping_max write_deadline write_timeout timeout handshake_timeout dial_timeout api_timeout js_api_timeout
		lame_duck_duration lame_duck_grace_period connect_retries connect_backoff reconnect reconnect_delay reconnect_interval
		pool_size compression compress no_fast_producer_stall disable_sublist_cache no_sublist_cache
		max_control_line max_connect_line max_pending max_subscriptions
		cert_file key_file certs certificates cert_store cert_match cert_match_by cert_match_skip_invalid handshake_first first immediate
		curve_preferences connection_rate_limit ocsp ocsp_cache
		store store_dir storedir sync sync_interval strict key prev_key cipher tpm unique_tag extension_hint
		max_memory_store max_mem_store max_mem max_memory mem memory max_file_store max_file max_store max_disk disk
		max_streams streams max_consumers consumers max_bytes max_bytes_required max_stream_bytes mem_max_stream_bytes
		memory_max_stream_bytes disk_max_stream_bytes store_max_stream_bytes max_ack_pending max_inflight max_outstanding_catchup
		max_buffered_size max_buffered_msgs request_queue_limit info_queue_limit meta_compact meta_compact_size meta_compact_sync
		max_concurrent_io ack_wait ackwait stream_replicas consumer_replicas consumer_memory_storage consumer_inactive_threshold
		consumer_auto_cleanup reject_qos2_publish downgrade_qos2_subscribe`)

	// innerKeys are settings inside a block that stay settings even if they are also used as a variable.
	innerKeys = strings.Fields(`proxy_required domain permissions name nkey msg_trace`)

	// blockKeys are the blocks whose keys are classified one by one.
	blockKeys = strings.Fields(`authorization tls jetstream websocket mqtt leafnodes cluster gateway`)
	// serviceKeys are the blocks without which a server does not offer what they configure.
	serviceKeys = strings.Fields(`websocket mqtt leafnodes cluster gateway`)
)

// otherKeys adds a setting for each key of a block that is neither compared in detail nor harmless.
func (p *party) otherKeys(block *natsconf.Node, path string) {
	for _, n := range block.Fields() {
		peerLogin := n.Name == "authorization" && slices.Contains([]string{"leafnodes", "cluster", "gateway"}, block.Name)
		switch {
		case slices.Contains(detailedKeys, n.Name), slices.Contains(harmlessKeys, n.Name):
		case path == "" && slices.Contains(serviceKeys, n.Name):
			p.service(n)
		case peerLogin:
			p.logins(n, path+n.Name, "users")
		case n.Name == "auth_callout":
			p.logins(n, path+n.Name, "auth_users")
		case n.Name == "remotes" || n.Name == "routes" || n.Name == "gateways":
			p.entries(n, path+n.Name)
		case slices.Contains(blockKeys, n.Name):
			p.otherKeys(n, path+n.Name+".")
		case n.Used && !slices.Contains(innerKeys, n.Name) && !natsconf.KnownKey(n.Key): // a variable counts where it is used
		default:
			p.setting(path+n.Name, plain(n))
		}
	}
}

// service adds the settings of a block, which stop counting when the whole block is removed.
func (p *party) service(block *natsconf.Node) {
	first := len(p.facts)
	p.otherKeys(block, block.Name+".")
	for i := first; i < len(p.facts); i++ {
		if p.facts[i].effect != opens {
			p.facts[i].while = cmp.Or(p.facts[i].while, block.Name)
		}
	}
	p.states = append(p.states, block.Name)
}

// logins adds a block with a list of logins. Removing one is no gain, unless it is the last.
func (p *party) logins(block *natsconf.Node, name, list string) {
	others := map[string]string{}
	for _, n := range block.Fields() {
		if n.Name != list {
			others[n.Name] = plain(n)
		}
	}
	p.setting(name, []any{others, block.Value, len(block.Get(list).Items()) > 0})
	p.entries(block.Get(list), name)
}

// entries adds a list in which each entry lets somebody in or connects somewhere. Only the denies of a leaf node's remote are printed.
func (p *party) entries(list *natsconf.Node, name string) {
	isDeny := func(field *natsconf.Node) bool { return field.Name == "deny_exports" || field.Name == "deny_imports" }
	hasDenies := slices.ContainsFunc(list.Items(), func(n *natsconf.Node) bool { return slices.ContainsFunc(n.Children, isDeny) })
	for _, n := range list.Items() {
		entry := *n
		entry.Children = slices.DeleteFunc(slices.Clone(n.Children), isDeny)
		key := name + plain(&entry)
		if hasDenies && slices.Contains(p.states, key) { // the denies of two such entries do not add up
			p.setting(name, plain(list))
		}
		p.states = append(p.states, key)
		p.note(fact{kind: "setting", text: name, key: key, usual: true})
		for _, denies := range slice.Filter(n.Children, isDeny) {
			for _, deny := range denies.Items() {
				p.note(fact{kind: "deny", text: "has " + deny.Text() + " in " + name + "." + denies.Name, effect: closes, key: key + denies.Name,
					extent: inventory.Pattern(deny.Text()), while: key})
			}
		}
	}
}

// limit adds a fact for a limit that admits nothing. Any other amount delays a user but keeps nobody out.
func (p *party) limit(what string, none bool) {
	if none {
		p.note(fact{kind: "limit", text: "limits " + what + " to 0", key: what, effect: closes})
	}
}

// noStorage reports whether an account's jetstream block allows neither memory nor disk.
func noStorage(block *natsconf.Node) bool {
	zero := func(keys ...string) bool {
		return slices.ContainsFunc(block.Fields(), func(n *natsconf.Node) bool { return slices.Contains(keys, n.Name) && n.Value == int64(0) })
	}
	return zero("max_memory", "max_mem", "mem", "memory") && zero("max_store", "max_file", "max_disk", "store", "disk")
}

func (p *party) messageLimits(l jwt.NatsLimits) {
	p.limit("subscriptions", l.Subs == 0)
	p.payload(l.Payload)
}

// ampleBytes is enough for any header or API request that gives access. Raising a limit on messages is a gain only below it.
const ampleBytes = 1024

// payload records the largest message that may be sent. most is in bytes, and negative if there is no limit.
func (p *party) payload(most int64) {
	f := fact{kind: "limit", text: fmt.Sprintf("sends messages of up to %d bytes", most), key: "payload", level: most, usual: true}
	if most < 0 || most >= ampleBytes {
		f.text, f.level = fmt.Sprintf("sends messages of %d bytes or more", ampleBytes), ampleBytes
	}
	p.note(f)
}

// orNoLimit returns the number that a configuration gives for a limit, or -1.
func orNoLimit(n *natsconf.Node) int64 {
	if n == nil || n.Unknown() {
		return -1
	}
	return n.Int()
}
