//go:build integration

package fitness

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/nats-io/nkeys"
	"golang.org/x/sys/unix"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// The kinds of world: a Cotal space without and with its plane, and a policy on each target of apply.
const (
	inCotal = "cotal"
	inPlane = "plane"
	inDir   = "dir"
	inNsc   = "nsc"
	inConf  = "conf"
)

const (
	oldServerVersion = "2.12.15"
	guestToken       = "6c1f0e5d9b7a4c3e8f2a1d0b9c8e7f6a5b4c3d2e1f0a9b8c7d6e5f4a3b2c1d0e"
)

// brokenWorld says what runs before the harm.
type brokenWorld struct {
	kind    string
	size    int // the number of servers
	tls     bool
	old     bool // the servers have oldServerVersion
	relayed bool // the routes can be cut

	callout, websocket, mqtt bool // only with a policy
	worker                   bool // the policy has a work queue, and a profile that consumes it
}

func drawBrokenWorld(draw *rand.Rand) brokenWorld {
	kinds := []string{inCotal, inPlane, inDir, inNsc, inConf}
	w := brokenWorld{kind: kinds[draw.IntN(len(kinds))], size: 1 + 2*draw.IntN(2)}
	w.tls = draw.IntN(2) == 0
	w.old = draw.IntN(3) == 0
	w.relayed = w.clustered() && draw.IntN(3) == 0
	w.callout = w.hasPolicy() && draw.IntN(2) == 0
	w.websocket = w.hasPolicy() && draw.IntN(2) == 0
	w.mqtt = w.hasPolicy() && draw.IntN(2) == 0
	w.worker = w.hasPolicy() && draw.IntN(2) == 0
	return w
}

func (w brokenWorld) clustered() bool { return w.size > 1 }
func (w brokenWorld) hasPolicy() bool { return w.kind != inCotal && w.kind != inPlane }
func (w brokenWorld) hasDir() bool    { return w.kind != inNsc && w.kind != inConf }

func (w brokenWorld) String() string {
	features := map[string]bool{"tls": w.tls, "2.12": w.old, "relayed": w.relayed, "callout": w.callout, "websocket": w.websocket, "mqtt": w.mqtt,
		"worker": w.worker}
	var words []string
	for name, has := range features {
		if has {
			words = append(words, name)
		}
	}
	slices.Sort(words)
	return strings.Join(append([]string{fmt.Sprint(w.kind, " on ", w.size)}, words...), " ")
}

// brokenSpace is a running world, and its operator's working directory.
type brokenSpace struct {
	brokenWorld
	t         *testing.T
	draw      *rand.Rand
	work, dir string
	d         *keydir.Dir // nil without a space directory
	servers   *natstest.Servers
	machines  []*brokenMachine
	listed    []int // the servers whose URLs the doctor gets
	exchange  string
	daemons   map[string]*brokenJob // by command, such as "plane serve"

	accounts     map[string]string          // the public keys of APP and ACME, or of the space's first account as APP
	nscHead      string                     // the lines with which a server trusts the nsc store
	operatorSeed string                     // the file with the key that signs the accounts of that store
	neighbor     nats.Option                // the login of ACME, which the policy does not know
	users        []natstest.Creds           // for each account of a Cotal space, with all permissions
	streams      [][]jetstream.StreamConfig // by account
	kept         []keptMessage
	saidTo       []string // how the clients reach the agent carol
	unread       string   // a message that she must get in the end
	heard        string   // all that she has printed
	sent         int
	sharedCopy   string // the operator's backup of shared.conf

	systemKey nkeys.KeyPair // only with -compared
}

// brokenMachine is what a server has beside its process.
type brokenMachine struct {
	at              natstest.Place
	store           string
	websocket, mqtt string // addresses
	full            bool   // its disk refuses writes
	lost            bool   // it never comes back
}

// startBroken provisions a Cotal space on n servers, and checks that its clients work.
func startBroken(t *testing.T, n int, draw *rand.Rand) *brokenSpace {
	return brokenWorld{kind: inCotal, size: n}.start(t, draw)
}

// start returns when all clients of the world work.
func (w brokenWorld) start(t *testing.T, draw *rand.Rand) *brokenSpace {
	// Programs that this thread starts must obey file permissions, even for root. The thread ends with the test.
	runtime.LockOSThread()
	if os.Geteuid() == 0 {
		natstest.OK(t, unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_DAC_OVERRIDE, 0, 0, 0))
		natstest.OK(t, unix.Prctl(unix.PR_CAPBSET_DROP, unix.CAP_DAC_READ_SEARCH, 0, 0, 0))
	}
	s := &brokenSpace{brokenWorld: w, t: t, draw: draw, work: t.TempDir(), daemons: map[string]*brokenJob{}, accounts: map[string]string{}}
	s.dir = s.path(".cotal")
	if w.tls {
		s.writeCertificates()
	}
	s.prepare()
	s.startServers()
	s.provision()
	s.listStreams()
	natstest.Await(t, func() string { return strings.TrimPrefix(fmt.Sprint(s.use()), "<nil>") })
	s.keep()
	return s
}

func (s *brokenSpace) path(name ...string) string {
	return filepath.Join(s.work, filepath.Join(name...))
}

func (s *brokenSpace) read(name string) string {
	return string(natstest.Must(os.ReadFile(s.path(name)))(s.t))
}

func (s *brokenSpace) write(name, text string) {
	natstest.OK(s.t, os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	natstest.OK(s.t, os.WriteFile(s.path(name), []byte(text), 0o600))
}

func (s *brokenSpace) spaceName() string {
	if s.hasPolicy() {
		return "shop"
	}
	return "main"
}

// writeCertificates makes a good certificate and two bad ones. Clients trust the signer of each.
func (s *brokenSpace) writeCertificates() {
	nextYear := time.Now().AddDate(1, 0, 0)
	natstest.OK(s.t, natstest.WriteCertificateUntil(s.path("good"), nextYear, "127.0.0.1"))
	natstest.OK(s.t, natstest.WriteCertificateUntil(s.path("expired"), time.Now().Add(-time.Minute), "127.0.0.1"))
	natstest.OK(s.t, natstest.WriteCertificateUntil(s.path("misnamed"), nextYear, "other.invalid"))
	s.write("ca.pem", s.read("good/cert.pem")+s.read("expired/cert.pem")+s.read("misnamed/cert.pem"))
}

func (s *brokenSpace) installCertificate(server int, which string) {
	for _, file := range []string{"/cert.pem", "/key.pem"} {
		s.write(s.machines[server].at.Name+file, s.read(which+file))
	}
}

// writePolicy writes policy.yaml, in which each listed user's credential lasts as long as expires says.
func (s *brokenSpace) writePolicy(expires string) {
	profiles := [][2]string{
		{"root", `admin: true`},
		{"orders", `connection_types: standard, publish: ["orders.>", "carts.>"], subscribe: ["orders.>", "carts.>"]`},
	}
	if s.websocket {
		profiles = append(profiles, [2]string{"web", `connection_types: websocket, kv: {bucket: sessions, do: [read, write]}`})
	}
	if s.mqtt {
		profiles = append(profiles, [2]string{"sensor", `connection_types: mqtt, publish: "sensors.>", subscribe: "sensors.>"`})
	}
	text := "policy: shop\nstreams:\n  ORDERS: {subjects: \"orders.>\"}\n  INVOICES: {subjects: \"invoices.>\"}\n"
	if s.worker {
		text += "  JOBS: {subjects: \"jobs.>\", retention: workqueue}\n"
		profiles = append(profiles, [2]string{"worker",
			`connection_types: standard, consume: {stream: JOBS, filter: jobs.new}, publish: jobs.new, subscribe: ` + longSubject})
	}
	text += "buckets:\n  sessions: {}\nprofiles:\n"
	users := "users:\n"
	for _, p := range profiles {
		text += fmt.Sprintf("  %s: {%s, expires: %s}\n", p[0], p[1], expires)
		users += fmt.Sprintf("  %s: [one]\n", p[0])
	}
	if s.callout {
		text += "  guest: {publish: \"guests.>\", subscribe: \"guests.>\"}\n"
	}
	s.write("policy.yaml", text+users)
}

const brokenLogins = `logins: shop
contract: policy.yaml
issuers: {site: {bearers: [{name: alice, sha256: "%x"}]}}
rules: [{id: GUEST, issuer: site, profile: guest}]
`

// brokenAccounts is shared.conf, which all servers on a plain configuration include.
const brokenAccounts = `max_control_line: 65536
system_account: SYS
accounts {
  SYS {users: [{user: sys, password: pw}]}
  # begin APP
  APP {jetstream: enabled}
  # end APP
  # begin ACME
  ACME {jetstream: enabled, users: [{user: acme, password: pw}]}
  # end ACME
}
`

// prepare makes what the servers need at their start.
func (s *brokenSpace) prepare() {
	if s.hasPolicy() {
		s.writePolicy("30d")
	}
	if s.callout {
		s.write("logins.yaml", fmt.Sprintf(brokenLogins, sha256.Sum256([]byte(guestToken))))
	}
	switch s.kind {
	case inCotal, inPlane:
		s.must("provision space main --offline")
	case inDir:
		s.must("apply policy.yaml --yes --offline")
	case inNsc:
		s.writeNscStore()
	case inConf:
		s.write("shared.conf", brokenAccounts)
		s.neighbor = nats.UserInfo("acme", "pw")
		if s.callout {
			s.must("callout provision logins.yaml --conf shared.conf --account APP --write --offline --yes")
		}
	}
	if !s.hasDir() {
		return
	}
	s.d = natstest.Must(keydir.Open(s.dir))(s.t)
	s.accounts["APP"] = natstest.Must(s.d.Account(s.spaceName(), ""))(s.t).Public
	if *compared {
		s.addSystemKey()
	}
}

// writeNscStore writes a store where nsc keeps it, and the operator's own system login.
func (s *brokenSpace) writeNscStore() {
	source := natstest.Start(s.t)
	defer source.Shutdown()
	acme := source.NewAccount(s.t, "ACME")
	s.operatorSeed = source.WriteNscStore(s.t, s.path("nats", "nsc"))
	s.neighbor = acme.User(s.t, jwt.Permissions{}).Option()
	system := source.System.User(s.t, jwt.Permissions{}, func(u *jwt.UserClaims) { u.Expires = time.Now().AddDate(0, 0, 1).Unix() })
	s.write("sys.creds", string(natstest.Must(jwt.FormatUserConfig(system.JWT, []byte(system.Seed)))(s.t)))
	operator := s.path("nats/nsc/stores/test/test.jwt")
	s.nscHead = fmt.Sprintf("max_control_line: 65536\noperator: %q\nsystem_account: %q\nresolver_preload {\n", operator, source.System.PublicKey())
	for _, a := range []*natstest.Account{source.System, source.Account, acme} {
		s.accounts[a.Claims.Name] = a.PublicKey()
		s.nscHead += fmt.Sprintf("  %s: %q\n", a.PublicKey(), a.JWT(s.t))
	}
	s.nscHead += "}\n"
}

func (s *brokenSpace) startServers() {
	plan := natstest.Plan{Size: s.size, Processes: true, Folder: s.work, Relayed: s.relayed, Config: s.addMachine}
	plan.Users = func() []natstest.Creds {
		if s.hasPolicy() || s.tls { // the rig cannot log in, so start waits for the clients
			return nil
		}
		return spaceservers.Users(s.t, s.d)
	}
	if s.old {
		plan.Program = natstest.Must(binaries.Release(binaries.ServerPackage, oldServerVersion))(s.t)
	}
	s.servers = natstest.StartServers(s.t, plan)
}

// addMachine returns the configuration of the next server.
func (s *brokenSpace) addMachine(at natstest.Place, store string) string {
	ports := natstest.FreePorts(s.t, 2) // a restarted server must have the same ones
	m := &brokenMachine{at: at, store: store, websocket: fmt.Sprint("127.0.0.1:", ports[0]), mqtt: fmt.Sprint("127.0.0.1:", ports[1])}
	i := len(s.machines)
	s.machines = append(s.machines, m)
	s.listed = append(s.listed, i)
	var text string
	own := fmt.Sprintf("server_name: %s\nlisten: %q\npid_file: %q\n%s", at.Name, at.Address(), filepath.Join(store, "pid"), s.jetStreamBlock(i))
	switch s.kind {
	case inNsc:
		text = own + s.nscHead + fmt.Sprintf("resolver {type: full, dir: %q, interval: \"2s\"}\n", filepath.Join(store, "resolver"))
	case inConf:
		text = own + "include \"shared.conf\"\n"
	default:
		text = string(natstest.Must(s.d.ServerConfig(keydir.ServerOptions{ServerName: at.Name, Port: at.Port, Store: store}))(s.t))
	}
	if s.tls {
		s.installCertificate(i, "good")
		text += s.tlsBlock(i) + "\n"
	}
	if s.websocket {
		text += s.webSocketBlock(i)
	}
	if s.mqtt {
		text += s.mqttBlock(i)
	}
	return text
}

func (s *brokenSpace) jetStreamBlock(server int) string {
	return fmt.Sprintf("jetstream: {\n  store_dir: %q\n}\n", s.machines[server].store)
}

func (s *brokenSpace) tlsBlock(server int) string {
	if !s.tls {
		return ""
	}
	name := s.machines[server].at.Name
	return fmt.Sprintf("tls: {cert_file: %q, key_file: %q}", s.path(name, "cert.pem"), s.path(name, "key.pem"))
}

func (s *brokenSpace) webSocketBlock(server int) string {
	security := "no_tls: true"
	if s.tls {
		security = s.tlsBlock(server)
	}
	return fmt.Sprintf("websocket: {listen: %q, %s}\n", s.machines[server].websocket, security)
}

func (s *brokenSpace) mqttBlock(server int) string {
	return fmt.Sprintf("mqtt: {listen: %q, %s}\n", s.machines[server].mqtt, s.tlsBlock(server))
}

// target returns the flags that name the target of the policy.
func (s *brokenSpace) target() string {
	return map[string]string{inNsc: " --nsc APP", inConf: " --conf n1.conf"}[s.kind]
}

// provision creates the streams and users, and starts the daemons.
func (s *brokenSpace) provision() {
	switch s.kind {
	case inCotal, inPlane:
		s.must(fmt.Sprint("provision space main --replicas ", len(s.machines)) + s.connection())
		s.users = spaceservers.Users(s.t, s.d)
	case inConf:
		line := "apply policy.yaml --yes --account APP"
		if s.relayed { // apply cannot tell that one of the routes leads to the server itself
			line += fmt.Sprint(" --servers ", s.size)
		}
		s.must(line + s.target() + s.connection())
		s.sharedCopy = s.read("shared.conf")
	default:
		s.must("apply policy.yaml --yes" + s.target() + s.connection())
	}
	if s.callout && s.kind != inConf {
		s.must("callout provision logins.yaml --yes" + s.target() + s.connection())
	}
	if s.callout {
		s.mustServe("callout serve", "logins.yaml")
	}
	if s.kind == inPlane {
		s.exchange = fmt.Sprint("127.0.0.1:", natstest.FreePorts(s.t, 1)[0])
		s.mustServe("plane evictor", "")
		s.mustServe("plane serve", "--exchange "+s.exchange)
		s.mustServe("services serve", "")
		s.must("principal activate alice --secret-out alice.secret")
		s.saidTo = []string{"@carol", "team"}
		s.must("principal activate dave --channel team -o dave.creds")
		s.must("principal activate carol --channel team -o carol.creds")
		s.must("agent --creds carol.creds --lines" + s.connection()) // she joins the channel, and leaves at the end of her input
	}
}

func (s *brokenSpace) url(server int) string {
	if s.tls {
		return "tls://" + s.machines[server].at.Address()
	}
	return s.machines[server].at.URL()
}

func (s *brokenSpace) urls() string { return strings.Join(slice.Map(s.listed, s.url), ",") }

// connection returns the flags with which a command reaches the servers.
func (s *brokenSpace) connection() string {
	if s.tls {
		return " --server " + s.urls() + " --tlsca ca.pem"
	}
	return " --server " + s.urls()
}

// systemConnection adds the operator's own system login, where the product issues none.
func (s *brokenSpace) systemConnection() string {
	switch s.kind {
	case inNsc:
		return s.connection() + " --creds sys.creds"
	case inConf:
		return strings.ReplaceAll(s.connection(), "://", "://sys:pw@")
	}
	return s.connection()
}

// adminConnection adds the login of the policy's administrator.
func (s *brokenSpace) adminConnection() string {
	if s.kind == inConf {
		return s.connection() + " --nkey creds/root.one.nk"
	}
	return s.connection() + " --creds creds/root.one.creds"
}

// brokenJob is a program that runs in the working directory.
type brokenJob struct {
	*exec.Cmd
	out, all natstest.Log // standard output, and both outputs
	ended    chan struct{}
}

func (s *brokenSpace) launch(ctx context.Context, program string, args []string) *brokenJob {
	job := &brokenJob{Cmd: exec.CommandContext(ctx, program, args...), ended: make(chan struct{})}
	job.Dir = s.work
	job.Env = []string{"HOME=" + s.work, "XDG_DATA_HOME=" + s.work, "XDG_CONFIG_HOME=" + s.work, "PATH=" + os.Getenv("PATH")}
	job.Stdout = io.MultiWriter(&job.out, &job.all)
	job.Stderr = io.MultiWriter(&job.all, reloadOnRequest{s})
	if err := job.Start(); err != nil {
		fmt.Fprintln(&job.all, err)
		close(job.ended)
		return job
	}
	go func() {
		defer close(job.ended)
		_ = job.Wait() // the callers read the exit code
	}()
	return job
}

// wait returns an error with the output, unless the exit code is 0.
func (j *brokenJob) wait() error {
	<-j.ended
	if code := j.ProcessState.ExitCode(); code != 0 {
		return fmt.Errorf("%s: exit %d\n%s", strings.Join(j.Args, " "), code, j.all.String())
	}
	return nil
}

func (j *brokenJob) kill() {
	_ = j.Process.Kill() // it may have ended
	<-j.ended
}

// reloadOnRequest acts as the operator whom apply asks to reload the servers.
type reloadOnRequest struct{ s *brokenSpace }

func (r reloadOnRequest) Write(text []byte) (int, error) {
	if r.s.servers == nil || !strings.Contains(string(text), "--signal reload") {
		return len(text), nil
	}
	for _, p := range r.s.servers.Processes {
		if !p.Ended() {
			_ = syscall.Kill(p.PID(), syscall.SIGHUP) // apply reports a server that has not reloaded
		}
	}
	return len(text), nil
}

func (s *brokenSpace) cotalctl(ctx context.Context, line string) error {
	return s.launch(ctx, "cotalctl", strings.Fields(line)).wait()
}

func (s *brokenSpace) must(line string) {
	s.t.Helper()
	natstest.OK(s.t, s.cotalctl(rig.Bounded(s.t), line))
}

var (
	daemonReady = regexp.MustCompile(`"msg":"(ready|working|stand)`)
	routineLine = regexp.MustCompile(`.*"msg":"(admitted|answered)".*\n`)
)

// serve starts a daemon for the rest of the test, and returns when it is ready, has ended, or has had its time.
func (s *brokenSpace) serve(args []string, within time.Duration) (*brokenJob, error) {
	job := s.launch(s.t.Context(), "cotalctl", args)
	s.t.Cleanup(func() {
		<-job.ended
		if s.t.Failed() {
			text := routineLine.ReplaceAllString(job.all.String(), "")
			s.t.Logf("the log of %s ends with:\n%s", args[:2], text[max(0, len(text)-2000):])
		}
	})
	err := eventually(within, func() error {
		select {
		case <-job.ended:
			return nil
		default:
		}
		if text := job.all.String(); !daemonReady.MatchString(text) {
			return fmt.Errorf("%s is not ready:\n%s", args, text)
		}
		return nil
	})
	select {
	case <-job.ended:
		return job, job.wait()
	default:
		return job, err
	}
}

func (s *brokenSpace) mustServe(name, flags string) {
	s.t.Helper()
	s.daemons[name] = natstest.Must(s.serve(strings.Fields(name+" "+flags+s.connection()), rig.Patience))(s.t)
}

// eventually is natstest.Await for what may never happen: it returns the last error.
func eventually(within time.Duration, try func() error) error {
	deadline := time.Now().Add(within)
	for pause := 5 * time.Millisecond; ; pause = min(2*pause, 500*time.Millisecond) {
		err := try()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(pause)
	}
}
