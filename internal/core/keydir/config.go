package keydir

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/nats-io/jwt/v2"
)

// Defaults for ServerOptions.
const (
	DefaultHost           = "127.0.0.1"
	DefaultPort           = 4222
	DefaultMaxControlLine = 65536   // bytes after "CONNECT "
	DefaultMaxPayload     = 1 << 20 // bytes
)

// maxPayloadForDefaultPending is half of the server's default max_pending of 64 MiB. A client must be able to have two messages pending.
const maxPayloadForDefaultPending = 32 << 20

// A server keeps sending a share of a queue group's requests to a silent client or route until it drops the connection. These settings make it drop
// the connection within 30 s, not six minutes. Our clients ping more often than this, so a server need not ping them.
const (
	ClusterPingInterval = 6 * time.Second
	ClusterPingMax      = 3
)

const pidKey = "pid_file"

// ServerOptions are the settings of a server configuration. Zero values select the defaults.
type ServerOptions struct {
	Host           string
	Port           int // -1 picks a free port
	ServerName     string
	MaxControlLine int  // bytes
	MaxPayload     int  // bytes; 0 takes this and SyncAlways from the directory's server.conf
	SyncAlways     bool // each message is synced to disk before it is acknowledged
	// Store is the folder for the server's JetStream and resolver stores and its pid and ports files. "" means the space directory, where
	// other commands find the server. Each server of a cluster needs its own.
	Store string
	// HOST:PORT of further listeners; "" opens none.
	WebSocket, MQTT, LeafNodes string
	// With Cert and Key, every listener requires TLS. With ClientCA, it also requires a client certificate. All are absolute paths.
	Cert, Key, ClientCA string
	// Detached is for a server that cannot read the directory: the configuration then contains the operator's JWT, not its path.
	Detached bool

	cluster *Cluster // see [InCluster]
}

func (o ServerOptions) withDefaults(operator string) ServerOptions {
	o.Host = cmp.Or(o.Host, DefaultHost)
	o.Port = cmp.Or(o.Port, DefaultPort)
	o.ServerName = cmp.Or(o.ServerName, "broker-"+strings.ToLower(operator[1:9]))
	o.MaxControlLine = cmp.Or(o.MaxControlLine, DefaultMaxControlLine)
	o.MaxPayload = cmp.Or(o.MaxPayload, DefaultMaxPayload)
	return o
}

func (o ServerOptions) check() error {
	switch {
	case o.Port < -1 || o.Port > 65535:
		return fmt.Errorf("the port must be 1 to 65535, or -1 for any, not %d", o.Port)
	case o.MaxControlLine < 0 || o.MaxPayload < 0:
		return fmt.Errorf("max_control_line (%d) and max_payload (%d) cannot be negative", o.MaxControlLine, o.MaxPayload)
	case o.Store != "" && !filepath.IsAbs(o.Store): // a relative path would depend on the server's working directory
		return fmt.Errorf("the store must be an absolute path, not %q", o.Store)
	case strings.ContainsAny(o.ServerName, " \t\r\n"):
		return fmt.Errorf("server name %q cannot contain white space", o.ServerName)
	}
	return nil
}

// settings are what every form of a server's configuration contains.
type settings struct {
	ServerOptions
	operator, system, sentinel string // JWTs; sentinel is the default_sentinel of an auth callout, or ""
	accounts                   []preload
}

func (d *Dir) settings(o ServerOptions) (s settings, err error) {
	if o.MaxPayload == 0 { // use the limits that provisioning wrote into server.conf
		stored := d.ConfigOptions()
		o.MaxPayload, o.SyncAlways = stored.MaxPayload, o.SyncAlways || stored.SyncAlways
	}
	s.ServerOptions = o.withDefaults(d.SignerKey())
	operator, operatorErr := d.readFile(operatorFile)
	system, systemErr := d.readFile(systemFile)
	if err := cmp.Or(s.check(), operatorErr, systemErr); err != nil {
		return s, err
	}
	s.operator, s.system = string(operator), string(system)
	if s.accounts, err = d.preloads(); err == nil {
		s.sentinel, _, err = d.DefaultSentinel()
	}
	return s, err
}

// values are those of a Helm chart.
type values = map[string]any

// HelmValues returns values for the Helm chart of NATS. They preload the accounts as [Dir.ServerConfig] does: after a new operator, nothing
// else replaces the JWTs in a server's resolver.
func (d *Dir) HelmValues(options ServerOptions) (map[string]any, error) {
	o, err := d.settings(options)
	preloads := values{d.SystemAccount(): o.system}
	merge := values{operatorKey: o.operator, "system_account": d.SystemAccount(), "resolver_preload": preloads,
		"max_control_line": o.MaxControlLine, "max_payload": o.MaxPayload, "ping_interval": ClusterPingInterval.String(),
		"ping_max": ClusterPingMax}
	if o.MaxPayload > maxPayloadForDefaultPending {
		merge["max_pending"] = 2 * o.MaxPayload
	}
	if o.sentinel != "" {
		merge["default_sentinel"] = o.sentinel
	}
	for _, a := range o.accounts {
		preloads[a.public] = a.jwt
	}
	jetStream := values{"enabled": true, "memoryStore": values{"enabled": true}}
	if o.SyncAlways {
		jetStream["merge"] = values{"sync_interval": "always"}
	}
	resolver := values{"enabled": true, "merge": values{"type": "full", "allow_delete": false, "interval": "2s"}}
	// The chart only reloads a changed configuration, but a server reads these two JWTs only at start. The annotation makes the pods restart.
	trust := values{"cotalctl/trust": fmt.Sprintf("sha256:%.8x", sha256.Sum256([]byte(o.operator+o.system)))}
	config := values{"jetstream": jetStream, "resolver": resolver, "merge": merge}
	if o.cluster != nil {
		o.cluster.addValues(config)
	}
	return values{"config": config, "podTemplate": values{"merge": values{"metadata": values{"annotations": trust}}}}, err
}

// ServerConfig returns a configuration that a stock nats-server runs unchanged. It has the listener, limits, operator, accounts, JetStream,
// and the pid and ports files that AcquireBroker looks for. The output is deterministic and all paths are absolute. A caller that runs it
// under a BrokerLock must clear PidFile and PortsFileDir.
func (d *Dir) ServerConfig(options ServerOptions) ([]byte, error) {
	o, err := d.settings(options)
	if err != nil {
		return nil, err
	}
	store := cmp.Or(o.Store, d.path)
	if !o.Detached { // the server can read the directory, so it gets the path of the operator's JWT
		o.operator = d.join(operatorFile)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "server_name: %s\n", quote(o.ServerName))
	fmt.Fprintf(&b, "listen: %s\n", quote(net.JoinHostPort(o.Host, strconv.Itoa(o.Port))))
	o.writeListeners(&b)
	if o.cluster != nil {
		o.cluster.write(&b, o.Host)
	}
	fmt.Fprintf(&b, "max_control_line: %d\nmax_payload: %d\n", o.MaxControlLine, o.MaxPayload)
	if o.MaxPayload > maxPayloadForDefaultPending {
		fmt.Fprintf(&b, "max_pending: %d\n", 2*o.MaxPayload)
	}
	if o.Store != "" { // a server that stores in the directory itself is not in a cluster
		fmt.Fprintf(&b, "ping_interval: %q\nping_max: %d\n", ClusterPingInterval, ClusterPingMax)
	}
	fmt.Fprintf(&b, "\n%s: %s\nsystem_account: %s\n", operatorKey, quote(o.operator), quote(d.SystemAccount()))
	if o.sentinel != "" {
		fmt.Fprintf(&b, "default_sentinel: %s\n", quote(o.sentinel))
	}
	// A restarted server admits revoked users until it has compared its accounts with its peers, which it does at this interval.
	fmt.Fprintf(&b, "resolver: {\n  type: full\n  dir: %s\n  allow_delete: false\n  interval: \"2s\"\n}\n", quote(filepath.Join(store, "resolver")))
	fmt.Fprintf(&b, "resolver_preload: {\n  # system\n  %s: %s\n", quote(d.SystemAccount()), quote(o.system))
	for _, a := range o.accounts {
		fmt.Fprintf(&b, "  # %s\n  %s: %s\n", a.name, quote(a.public), quote(a.jwt))
	}
	// The server keeps its store in the directory "jetstream" below store_dir.
	fmt.Fprintf(&b, "}\n\njetstream: {\n  store_dir: %s\n", quote(store))
	if o.SyncAlways {
		b.WriteString("  sync_interval: always\n")
	}
	b.WriteString("}\n")
	// A stock server takes no lock, so other commands find it by these files.
	fmt.Fprintf(&b, "\n%s: %s\nports_file_dir: %s\n", pidKey, quote(filepath.Join(store, pidFile)), quote(store))
	return []byte(b.String()), nil
}

// writeListeners writes each block on one line, so that only the client listener's line starts with "listen".
func (o ServerOptions) writeListeners(b *strings.Builder) {
	var tls string
	if o.Cert != "" {
		verify := ""
		if o.ClientCA != "" {
			verify = ", ca_file: " + quote(o.ClientCA) + ", verify: true"
		}
		block := fmt.Sprintf("tls: {cert_file: %s, key_file: %s%s}", quote(o.Cert), quote(o.Key), verify)
		fmt.Fprintln(b, block)
		tls = ", " + block
	}
	if o.WebSocket != "" {
		fmt.Fprintf(b, "websocket: {listen: %s%s}\n", quote(o.WebSocket), cmp.Or(tls, ", no_tls: true"))
	}
	if o.MQTT != "" {
		fmt.Fprintf(b, "mqtt: {listen: %s%s}\n", quote(o.MQTT), tls)
	}
	if o.LeafNodes != "" {
		fmt.Fprintf(b, "leafnodes: {listen: %s%s}\n", quote(o.LeafNodes), tls)
	}
}

// WriteServerConfig writes the configuration to server.conf and returns that path.
func (d *Dir) WriteServerConfig(o ServerOptions) (path string, changed bool, err error) {
	text, err := d.ServerConfig(o)
	if err != nil {
		return "", false, err
	}
	changed, err = d.write(ServerFile, text)
	return d.join(ServerFile), changed, err
}

// quote quotes a string for a server configuration, whose parser knows only the escapes \t, \r, \", \\, \xNN and the newline escape.
func quote(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	valid := utf8.ValidString(s)
	for _, c := range []byte(s) {
		switch {
		case c == '"' || c == '\\':
			b.WriteByte('\\')
			b.WriteByte(c)
		case c < ' ', c == 0x7f, c > 0x7f && !valid: // a control character, or a byte of text that is not UTF-8
			fmt.Fprintf(&b, `\x%02x`, c)
		default:
			b.WriteByte(c)
		}
	}
	b.WriteByte('"')
	return b.String()
}

// preload is an entry of resolver_preload.
type preload struct{ name, public, jwt string }

// preloads returns the accounts of all spaces. It leaves their signatures to the server, which verifies them when it starts. With a
// hundred spaces, verifying them here would take most of a command's time.
func (d *Dir) preloads() (all []preload, err error) {
	err = d.eachAccount(func(space, id string) error {
		text, err := d.readFile(accountRel(space, id))
		if err != nil {
			return err
		}
		var claims jwt.ClaimsData
		token := string(text)
		if len(token) > jwt.MaxTokenSize { // an earlier release stored a JWT that no server can load
			token, err = d.shrink(token)
		}
		if err := cmp.Or(err, Payload(token, &claims)); err != nil {
			return fmt.Errorf("%s: %w", d.join(accountRel(space, id)), err)
		}
		all = append(all, preload{accountName(space, id), claims.Subject, token})
		return nil
	})
	return all, err
}

// ClaimsOutside returns the claims of the accounts of all other spaces. Like preloads, it does not verify them.
func (d *Dir) ClaimsOutside(space string) (all []*jwt.AccountClaims, err error) {
	err = d.eachAccount(func(other, id string) error {
		if other == space {
			return nil
		}
		text, err := d.readFile(accountRel(other, id))
		all = append(all, &jwt.AccountClaims{})
		return cmp.Or(err, Payload(string(text), all[len(all)-1]))
	})
	return all, err
}
