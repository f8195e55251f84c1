package doctor

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

// Varz is the part of a VARZ answer that checks read. Sizes are in bytes.
type Varz struct {
	Host           string          `json:"host"`         // client listener's host, as configured
	Port           int             `json:"port"`         // 0 if there is no listener for clients
	ConnectURLs    []string        `json:"connect_urls"` // host:port of every advertised server, including this one; sorted
	MaxControlLine int             `json:"max_control_line"`
	MaxConnectLine int             `json:"max_connect_line,omitempty"` // 0 before nats-server 2.15.4; max_control_line then limits CONNECT
	MaxPayload     int             `json:"max_payload"`
	AuthTimeout    time.Duration   `json:"auth_timeout_ns"`
	Now            time.Time       `json:"now"`            // the server's clock
	Start          time.Time       `json:"start,omitzero"` // when the server started, by that clock
	Digest         string          `json:"config_digest"`
	SystemAccount  string          `json:"system_account"`
	Operators      []string        `json:"operators"` // public keys of the trusted operators, sorted
	FeatureFlags   map[string]bool `json:"feature_flags"`
	ClusterPort    int             `json:"cluster_port"`  // 0 without a cluster listener
	RouteURLs      []string        `json:"route_urls"`    // the configured URLs, sorted
	Gateway        string          `json:"gateway"`       // gateway name, or ""
	GatewayURLs    []Remote        `json:"gateways"`      // configured remote clusters by name
	LeafPort       int             `json:"leaf_port"`     // 0 without a leaf node listener
	LeafAccounts   []string        `json:"leaf_accounts"` // local account of each configured leaf node remote, sorted
	MQTTPort       int             `json:"mqtt_port"`     // 0 without an MQTT listener
	Between        []Listener      `json:"between"`       // server-to-server listeners, sorted by kind
	TLS            []Certificate   `json:"tls"`           // sorted by listener
	JetStream      *JetStream      `json:"jetstream"`     // nil if JetStream is off

	Connections    int   `json:"connections,omitempty"`
	MaxConnections int   `json:"max_connections,omitempty"`
	SlowConsumers  int64 `json:"slow_consumers,omitempty"` // since the start

	Leafs         int       `json:"leafnodes,omitempty"`       // its leaf node connections
	WebSocketPort *int      `json:"websocket_port,omitempty"`  // 0 without such a listener; nil in older snapshots
	Loaded        time.Time `json:"config_load_time,omitzero"` // when the server last read its configuration and certificates

	MaxSubscriptions int `json:"max_subscriptions,omitempty"` // of one connection; 0 is no limit

	Tags []string `json:"tags,omitempty"` // by which streams are placed

	PingInterval time.Duration `json:"ping_interval_ns,omitempty"` // 0 in older snapshots
	PingMax      int           `json:"ping_max,omitempty"`

	Expiries []Expiry `json:"expiries,omitempty"` // of the trusted operators, the earliest first
}

// Remote is a cluster that a gateway is configured to connect to.
type Remote struct {
	Name string   `json:"name"`
	URLs []string `json:"urls"`
}

// Listener is a server-to-server listener.
type Listener struct {
	Kind string `json:"kind"` // cluster, gateway, leaf
	Host string `json:"host"` // the configured host
	TLS  bool   `json:"tls"`  // true if the listener requires TLS
}

// Certificate is the TLS certificate of a listener.
type Certificate struct {
	Listener string    `json:"listener"` // client, cluster, gateway, leaf, mqtt, websocket
	NotAfter time.Time `json:"not_after"`
}

// JetStream is one server's JetStream state. A negative MaxMemory or MaxStore means unlimited, and so does a Most… field of 0 or less.
type JetStream struct {
	Domain         string        `json:"domain"`
	Strict         bool          `json:"strict"`         // true if the server refuses requests with unknown fields
	Sync           string        `json:"sync,omitempty"` // "always" or the sync interval; "" if not reported
	MaxMemory      int64         `json:"max_memory"`
	MaxStore       int64         `json:"max_store"`
	Memory         uint64        `json:"memory"` // bytes in use
	Store          uint64        `json:"store"`
	ReservedMemory uint64        `json:"reserved_memory"` // reserved by streams with max_bytes
	ReservedStore  uint64        `json:"reserved_store"`
	HAAssets       int           `json:"ha_assets"` // replicated streams and consumers on this server
	APILevel       int           `json:"api_level"`
	MostConsumers  int           `json:"most_consumers"`     // default consumer limit of a stream
	MostAckPending int           `json:"most_ack_pending"`   // highest max_ack_pending allowed
	MostDuplicates time.Duration `json:"most_duplicates_ns"` // longest duplicate window allowed
	MostHAAssets   int           `json:"most_ha_assets"`     // limit of HAAssets
	Meta           *Meta         `json:"meta"`               // nil without a JetStream cluster

	MostBatch int `json:"most_batch,omitempty"` // of one pull; 0 is no limit
}

// Meta is a server's view of the JetStream meta group, which spans the clusters of a supercluster.
type Meta struct {
	Leader string   `json:"leader"` // server name, "" while there is none
	Size   int      `json:"size"`
	Peers  []string `json:"peers"` // names of the other servers, sorted

	Replicas []Replica `json:"replicas,omitempty"` // only from the leader, whose list is reliable
}

// meta is the meta group as the server sees it, or nil.
func (v *Varz) meta() *Meta {
	if v.JetStream == nil {
		return nil
	}
	return v.JetStream.Meta
}

// connectLine returns the size limit of a client's CONNECT line and the name of its setting.
func (v *Varz) connectLine() (bytes int, setting string) {
	if v.MaxConnectLine > 0 {
		return v.MaxConnectLine, "max_connect_line"
	}
	return v.MaxControlLine, "max_control_line"
}

// varzData is a VARZ answer as the server encodes it.
type varzData struct {
	ID             string           `json:"server_id"`
	Version        string           `json:"version"`
	Host           string           `json:"host"`
	Port           int              `json:"port"`
	ConnectURLs    []string         `json:"connect_urls"`
	MaxControlLine int              `json:"max_control_line"`
	MaxConnectLine int              `json:"max_connect_line"`
	MaxPayload     int              `json:"max_payload"`
	Connections    int              `json:"connections"`
	MaxConnections int              `json:"max_connections"`
	Tags           []string         `json:"tags"`
	MaxSubs        int              `json:"max_subscriptions"`
	SlowConsumers  int64            `json:"slow_consumers"`
	PingInterval   time.Duration    `json:"ping_interval"`
	PingMax        int              `json:"ping_max"`
	AuthTimeout    float64          `json:"auth_timeout"`
	Now            time.Time        `json:"now"`
	Start          time.Time        `json:"start"`
	Loaded         time.Time        `json:"config_load_time"`
	Leafs          int              `json:"leafnodes"`
	Digest         string           `json:"config_digest"`
	SystemAccount  string           `json:"system_account"`
	FeatureFlags   map[string]bool  `json:"feature_flags"`
	Operators      []jwt.ClaimsData `json:"trusted_operators_claim"`
	TLS            time.Time        `json:"tls_cert_not_after"`
	Cluster        struct {
		Port int       `json:"cluster_port"`
		Host string    `json:"addr"`
		URLs []string  `json:"urls"`
		TLS  time.Time `json:"tls_cert_not_after"`
		Need bool      `json:"tls_required"`
	} `json:"cluster"`
	Gateway struct {
		Name     string    `json:"name"`
		Gateways []Remote  `json:"gateways"`
		Host     string    `json:"host"`
		Port     int       `json:"port"`
		TLS      time.Time `json:"tls_cert_not_after"`
		Need     bool      `json:"tls_required"`
	} `json:"gateway"`
	Leaf struct {
		Host    string    `json:"host"`
		Port    int       `json:"port"`
		TLS     time.Time `json:"tls_cert_not_after"`
		Need    bool      `json:"tls_required"`
		Remotes []struct {
			Account string `json:"local_account"`
		} `json:"remotes"`
	} `json:"leaf"`
	MQTT struct {
		Port int       `json:"port"`
		TLS  time.Time `json:"tls_cert_not_after"`
	} `json:"mqtt"`
	Websocket struct {
		Port int       `json:"port"`
		TLS  time.Time `json:"tls_cert_not_after"`
	} `json:"websocket"`
	JetStream jetstreamData `json:"jetstream"`
}

type jetstreamData struct {
	Config *struct {
		MaxMemory  int64         `json:"max_memory"`
		MaxStore   int64         `json:"max_storage"`
		Domain     string        `json:"domain"`
		Strict     bool          `json:"strict"`
		SyncAlways bool          `json:"sync_always"`
		SyncEvery  time.Duration `json:"sync_interval"`
	} `json:"config"`
	Stats struct {
		Memory         uint64 `json:"memory"`
		Store          uint64 `json:"storage"`
		ReservedMemory uint64 `json:"reserved_memory"`
		ReservedStore  uint64 `json:"reserved_storage"`
		HAAssets       int    `json:"ha_assets"`
		API            struct {
			Level int `json:"level"`
		} `json:"api"`
	} `json:"stats"`
	Limits struct {
		Consumers  int           `json:"default_max_consumers"`
		AckPending int           `json:"max_ack_pending"`
		Batch      int           `json:"max_request_batch"`
		Duplicates time.Duration `json:"max_duplicate_window"`
		HAAssets   int           `json:"max_ha_assets"`
	} `json:"limits"`
	Meta *struct {
		groupData
		Size int `json:"cluster_size"`
	} `json:"meta"`
}

func (v *Varz) decode(s Server, data []byte) string {
	var d varzData
	if err := json.Unmarshal(data, &d); err != nil {
		return "VARZ data is not readable"
	}
	if why := misattributed("VARZ", d.ID, s); why != "" {
		return why
	}
	switch {
	case d.Version != s.Version:
		return fmt.Sprintf("VARZ data states version %q, but its envelope %q", d.Version, s.Version)
	case d.MaxControlLine <= 0 || d.MaxPayload <= 0:
		return "VARZ data states no max_control_line or no max_payload"
	case d.Now.IsZero():
		return "VARZ data states no time"
	}
	*v = Varz{
		Host: d.Host, Port: d.Port, ConnectURLs: sortedSet(d.ConnectURLs),
		MaxControlLine: d.MaxControlLine, MaxConnectLine: d.MaxConnectLine, MaxPayload: d.MaxPayload, AuthTimeout: time.Duration(d.AuthTimeout * float64(time.Second)),
		Now: d.Now.UTC(), Start: d.Start.UTC(), Digest: d.Digest, SystemAccount: d.SystemAccount, FeatureFlags: d.FeatureFlags,
		ClusterPort: d.Cluster.Port, RouteURLs: sortedSet(d.Cluster.URLs),
		Gateway: d.Gateway.Name, GatewayURLs: append([]Remote{}, d.Gateway.Gateways...),
		LeafPort: d.Leaf.Port, MQTTPort: d.MQTT.Port, Between: d.between(), TLS: d.certificates(), JetStream: d.JetStream.read(s.Name),
		Connections: d.Connections, MaxConnections: d.MaxConnections, SlowConsumers: d.SlowConsumers,
		Leafs: d.Leafs, WebSocketPort: &d.Websocket.Port, Loaded: d.Loaded.UTC(), MaxSubscriptions: d.MaxSubs, Tags: d.Tags,
		PingInterval: d.PingInterval, PingMax: d.PingMax,
	}
	if v.FeatureFlags == nil {
		v.FeatureFlags = map[string]bool{}
	}
	slices.SortFunc(v.GatewayURLs, func(a, b Remote) int { return cmp.Compare(a.Name, b.Name) })
	var operators, leafs []string
	var ends expiry.List
	for _, o := range d.Operators {
		operators = append(operators, o.Subject)
		ends = append(ends, expiry.OfOperator(&jwt.OperatorClaims{ClaimsData: o})...)
	}
	v.Expiries = expiries(ends)
	for _, r := range d.Leaf.Remotes {
		leafs = append(leafs, r.Account)
	}
	v.Operators, v.LeafAccounts = sortedSet(operators), append([]string{}, leafs...)
	slices.Sort(v.LeafAccounts)
	return ""
}

func (d *varzData) between() []Listener {
	out := []Listener{}
	add := func(port int, l Listener) {
		if port != 0 {
			out = append(out, l)
		}
	}
	add(d.Cluster.Port, Listener{"cluster", d.Cluster.Host, d.Cluster.Need})
	add(d.Gateway.Port, Listener{"gateway", d.Gateway.Host, d.Gateway.Need})
	add(d.Leaf.Port, Listener{"leaf", d.Leaf.Host, d.Leaf.Need})
	return out
}

func (d *varzData) certificates() []Certificate {
	ends := map[string]time.Time{"client": d.TLS, "cluster": d.Cluster.TLS, "gateway": d.Gateway.TLS, "leaf": d.Leaf.TLS,
		"mqtt": d.MQTT.TLS, "websocket": d.Websocket.TLS}
	out := []Certificate{}
	for _, name := range slices.Sorted(maps.Keys(ends)) {
		if !ends[name].IsZero() {
			out = append(out, Certificate{name, ends[name].UTC()})
		}
	}
	return out
}

func (d *jetstreamData) read(self string) *JetStream {
	if d.Config == nil {
		return nil
	}
	js := &JetStream{
		Domain: d.Config.Domain, Strict: d.Config.Strict, MaxMemory: d.Config.MaxMemory, MaxStore: d.Config.MaxStore,
		Memory: d.Stats.Memory, Store: d.Stats.Store, ReservedMemory: d.Stats.ReservedMemory, ReservedStore: d.Stats.ReservedStore,
		HAAssets: d.Stats.HAAssets, APILevel: d.Stats.API.Level, MostConsumers: d.Limits.Consumers, MostBatch: d.Limits.Batch,
		MostAckPending: d.Limits.AckPending, MostDuplicates: d.Limits.Duplicates, MostHAAssets: d.Limits.HAAssets,
	}
	switch {
	case d.Config.SyncAlways:
		js.Sync = contract.SyncAlways
	case d.Config.SyncEvery > 0:
		js.Sync = d.Config.SyncEvery.String()
	}
	if m := d.Meta; m != nil {
		// The list of replicas omits the leader and the answering server.
		names := []string{m.Leader}
		for _, r := range m.Replicas {
			names = append(names, r.Name)
		}
		names = slices.DeleteFunc(names, func(n string) bool { return n == "" || n == self })
		js.Meta = &Meta{Leader: m.Leader, Size: m.Size, Peers: sortedSet(names)}
		if m.Leader == self && len(m.Replicas) > 0 {
			js.Meta.Replicas = m.read().Replicas
		}
	}
	return js
}
