//go:build integration

package fitness

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sys/unix"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// harm is a way to break a world.
type harm struct {
	name  string
	needs func(w brokenWorld) bool // nil if it applies to all worlds
	quiet bool                     // a server need not notice it before it writes
	do    func(s *brokenSpace)
}

var (
	noHarm = harm{name: "unharmed", do: func(*brokenSpace) {}}
	harms  = slices.Concat(serverHarms, featureHarms, settingHarms)
)

func harmNamed(name string) harm {
	all := append([]harm{noHarm}, harms...)
	return all[slices.IndexFunc(all, func(h harm) bool { return h.name == name })]
}

// serverHarms all apply to a Cotal space on three servers.
var serverHarms = []harm{
	{name: "disk refuses writes", quiet: true, do: func(s *brokenSpace) { s.fillDisks(s.some(), true) }},
	{name: "disk refused one write", do: func(s *brokenSpace) {
		victims := s.some()
		s.fillDisks(victims, true)
		_ = s.useStreams() // the write that fails
		s.fillDisks(victims, false)
	}},
	{name: "store is read-only", quiet: true, do: func(s *brokenSpace) {
		for _, i := range s.some() {
			s.chmod(filepath.Join(s.machines[i].store, "jetstream"), 0o500)
		}
	}},
	{name: "stream is unreadable at a start", do: func(s *brokenSpace) {
		stream := s.stream().Name
		s.restart(s.some(), func(i int) { s.chmod(s.folderOf(i, stream), 0) })
	}},
	{name: "files of a stream are gone", quiet: true, do: func(s *brokenSpace) {
		stream := s.stream().Name
		victims := s.some()
		for _, i := range victims {
			natstest.OK(s.t, os.RemoveAll(s.folderOf(i, stream)))
		}
		if len(victims) == len(s.machines) {
			s.destroyed(stream)
		}
	}},
	{name: "server is killed", do: func(s *brokenSpace) { s.any().Kill() }},
	{name: "server is frozen", do: func(s *brokenSpace) { s.any().Freeze() }},
	{name: "lame duck mode", do: func(s *brokenSpace) {
		p := s.any()
		natstest.OK(s.t, syscall.Kill(p.PID(), syscall.SIGUSR2))
		natstest.Until(s.t, "lame duck mode", func() bool { return strings.Contains(p.Log(), "lame duck mode") })
	}},
	{name: "quorum is lost", needs: brokenWorld.clustered, do: func(s *brokenSpace) {
		for _, i := range s.draw.Perm(3)[:2] {
			[]func(){s.servers.Processes[i].Kill, s.servers.Processes[i].Freeze}[s.draw.IntN(2)]()
		}
	}},
	// A server with MQTT does not start without JetStream.
	{name: "JetStream is off", needs: func(w brokenWorld) bool { return !w.mqtt }, do: func(s *brokenSpace) {
		s.restart(s.some(), func(i int) { s.edit(i, `(?ms)^jetstream:? *\{.*?^\}`, "") })
	}},
	{name: "server's storage is full", do: func(s *brokenSpace) {
		s.restart(s.some(), func(i int) { s.edit(i, `max_file_store: *\d+`, fmt.Sprint("max_file_store: ", s.littleRoom())) })
	}},
	{name: "server's connections are used up", do: func(s *brokenSpace) {
		s.restart(s.all(), func(i int) { s.edit(i, `\z`, "\nmax_connections: 4\n") })
		for i := range s.machines {
			for range 3 + s.draw.IntN(2) {
				if nc, err := s.dial(rig.Bounded(s.t), s.url(i), s.admin(0)); err == nil {
					s.t.Cleanup(nc.Close)
				}
			}
		}
	}},
	{name: "stream is full", do: func(s *brokenSpace) {
		config := s.stream()
		for config.AllowMsgSchedules { // such a stream cannot refuse new messages
			config = s.stream()
		}
		config.MaxMsgs = 1
		config.Discard = jetstream.DiscardNew
		natstest.Must(s.jetStream(s.admin(config.account)).UpdateStream(s.t.Context(), config.StreamConfig))(s.t)
	}},
	{name: "stream is deleted", do: func(s *brokenSpace) {
		stream := s.stream()
		natstest.OK(s.t, s.jetStream(s.admin(stream.account)).DeleteStream(s.t.Context(), stream.Name))
		s.destroyed(stream.Name)
	}},
	{name: "account is lost", needs: func(w brokenWorld) bool { return w.kind != inConf }, do: func(s *brokenSpace) { s.removeAccount("APP") }},
}

// featureHarms need more than a Cotal space, or a client of each server.
var featureHarms = []harm{
	{name: "callout is killed", needs: hasCallout, do: func(s *brokenSpace) { s.daemons["callout serve"].kill() }},
	{name: "callout is frozen", needs: hasCallout, do: func(s *brokenSpace) {
		job := s.daemons["callout serve"]
		natstest.OK(s.t, job.Process.Signal(syscall.SIGSTOP))
		natstest.OK(s.t, unix.Waitid(unix.P_PID, job.Process.Pid, new(unix.Siginfo), unix.WSTOPPED, nil))
	}},
	{name: "plane is killed", needs: hasPlane, do: func(s *brokenSpace) { s.daemons["plane serve"].kill() }},
	{name: "services are killed", needs: hasPlane, do: func(s *brokenSpace) { s.daemons["services serve"].kill() }},
	{name: "agent's durable for direct messages is deleted", needs: hasPlane, do: func(s *brokenSpace) {
		s.unread = "while-away"
		s.must("say --creds dave.creds @carol " + s.unread + s.connection())
		s.deleteDurable("DM_main")
	}},
	// That stream keeps a message only while a durable waits for it, so no remedy can bring an unread one back.
	{name: "agent's durable for channels is deleted", needs: hasPlane, do: func(s *brokenSpace) {
		natstest.OK(s.t, s.try(s.useAgent))
		s.deleteDurable("DLV_main")
	}},
	{name: "MQTT listener is removed", needs: func(w brokenWorld) bool { return w.mqtt }, do: func(s *brokenSpace) {
		s.restart(s.all(), func(i int) { s.edit(i, `(?m)^mqtt:.*$`, "") })
	}},
	{name: "WebSocket listener is removed", needs: func(w brokenWorld) bool { return w.websocket }, do: func(s *brokenSpace) {
		s.restart(s.all(), func(i int) { s.edit(i, `(?m)^websocket:.*$`, "") })
	}},
	{name: "certificate has expired", needs: func(w brokenWorld) bool { return w.tls }, do: func(s *brokenSpace) {
		for _, i := range s.some() {
			s.installCertificate(i, "expired")
			s.servers.Processes[i].Reload()
		}
	}},
	{name: "certificate has another name", needs: func(w brokenWorld) bool { return w.tls && w.clustered() }, do: func(s *brokenSpace) {
		i := s.all()[0]
		s.installCertificate(i, "misnamed")
		s.servers.Processes[i].Reload()
	}},
	{name: "route is cut", needs: func(w brokenWorld) bool { return w.relayed }, do: func(s *brokenSpace) {
		pair := s.all()
		s.servers.Cut(pair[0], pair[1])
		if s.draw.IntN(4) > 0 {
			s.listed = s.all()[:1]
		}
	}},
	{name: "listed users have expired", needs: func(w brokenWorld) bool { return w.kind == inDir || w.kind == inNsc }, do: func(s *brokenSpace) {
		s.writePolicy("8s") // the renewed credentials last no longer, and must outlast a use
		line := "apply policy.yaml --yes --force --renew root,orders"
		if s.websocket {
			line += ",web"
		}
		if s.worker {
			line += ",worker"
		}
		if s.mqtt {
			line += ",sensor"
		}
		s.must(line + s.target() + s.connection())
		s.awaitExpiry()
	}},
	{name: "server is lost for good", needs: brokenWorld.clustered, do: func(s *brokenSpace) {
		i := s.all()[0]
		s.servers.Processes[i].Kill()
		natstest.OK(s.t, os.RemoveAll(s.machines[i].store))
		s.machines[i].lost = true
	}},
	// A server does not start if its callout names an account that it lacks.
	{name: "account is removed from the configuration", needs: func(w brokenWorld) bool { return w.kind == inConf && !w.callout },
		do: func(s *brokenSpace) { s.removeAccount("APP") }},
	{name: "another account is removed", needs: func(w brokenWorld) bool { return !w.hasDir() }, do: func(s *brokenSpace) {
		js := s.jetStream(s.neighbor)
		natstest.Must(js.CreateStream(s.t.Context(), jetstream.StreamConfig{Name: "LEFT", Replicas: len(s.machines)}))(s.t)
		s.removeAccount("ACME")
	}},
}

func hasCallout(w brokenWorld) bool { return w.callout }
func hasPlane(w brokenWorld) bool   { return w.kind == inPlane }

// drawnStream is a stream and its account.
type drawnStream struct {
	jetstream.StreamConfig
	account int
}

// stream draws a stream of any account.
func (s *brokenSpace) stream() drawnStream {
	var all []drawnStream
	for account, configs := range s.streams {
		for _, config := range configs {
			all = append(all, drawnStream{config, account})
		}
	}
	return all[s.draw.IntN(len(all))]
}

func (s *brokenSpace) all() []int { return s.draw.Perm(len(s.machines)) }

// some draws one or more servers.
func (s *brokenSpace) some() []int { return s.all()[:1+s.draw.IntN(len(s.machines))] }

func (s *brokenSpace) any() *natstest.Process { return s.servers.Processes[s.all()[0]] }

// littleRoom is a number of bytes below what the streams have stored.
func (s *brokenSpace) littleRoom() int {
	if s.kind == inCotal {
		return 20_000
	}
	return 2000
}

func (s *brokenSpace) fillDisks(servers []int, full bool) {
	limit := unix.Rlimit{Cur: unix.RLIM_INFINITY, Max: unix.RLIM_INFINITY}
	if full {
		limit.Cur = 0
	}
	for _, i := range servers {
		s.machines[i].full = full
		if p := s.servers.Processes[i]; !p.Ended() {
			natstest.OK(s.t, unix.Prlimit(p.PID(), unix.RLIMIT_FSIZE, &limit, nil))
		}
	}
}

func (s *brokenSpace) folderOf(server int, stream string) string {
	found := natstest.Must(filepath.Glob(filepath.Join(s.machines[server].store, "jetstream", "*", "streams", stream)))(s.t)
	if len(found) != 1 {
		s.t.Fatalf("the folder of %s, got %v", stream, found)
	}
	return found[0]
}

// chmod sets the mode of a folder and of everything in it, until the test ends.
func (s *brokenSpace) chmod(folder string, mode fs.FileMode) {
	var paths []string
	_ = filepath.WalkDir(folder, func(path string, _ fs.DirEntry, _ error) error { // the server may remove a file meanwhile
		paths = append(paths, path)
		return nil
	})
	for _, path := range slices.Backward(paths) {
		_ = os.Chmod(path, mode)
	}
	s.t.Cleanup(func() { openUp(folder) })
}

// openUp lets the owner read and write a folder and everything in it.
func openUp(folder string) {
	_ = filepath.WalkDir(folder, func(path string, _ fs.DirEntry, _ error) error {
		_ = os.Chmod(path, 0o700) // the server may remove a file meanwhile
		return nil
	})
}

func (s *brokenSpace) edit(server int, pattern, with string) {
	s.servers.Processes[server].Edit(func(config string) string { return regexp.MustCompile(pattern).ReplaceAllString(config, with) })
}

// restart kills servers, changes each, and starts them again. One that does not start stays down.
func (s *brokenSpace) restart(servers []int, change func(i int)) {
	for _, i := range servers {
		s.servers.Processes[i].Kill()
		change(i)
	}
	for _, i := range servers {
		_ = s.startAgain(i)
	}
	// The daemons come back by themselves, unless the change stops them. The harm is not their short absence.
	const reconnection = 4 * time.Second
	if s.callout {
		_ = eventually(reconnection, func() error { return s.try(s.useCallout) })
	}
	if s.kind == inPlane {
		_ = eventually(reconnection, func() error { return s.try(s.usePlane, s.useServices) })
	}
}

// startAgain starts a server that has ended. Its disk stays as it is.
func (s *brokenSpace) startAgain(server int) error {
	m := s.machines[server]
	if m.lost {
		return fmt.Errorf("%s is gone for good", m.at.Name)
	}
	if err := s.servers.Processes[server].TryRestart(); err != nil {
		return err
	}
	s.fillDisks([]int{server}, m.full)
	return nil
}

// removeAccount restarts all servers without an account. Its streams stay in their stores.
func (s *brokenSpace) removeAccount(name string) {
	if s.kind == inConf {
		block := regexp.MustCompile(`(?s)# begin ` + name + `\n.*# end ` + name)
		s.write("shared.conf", block.ReplaceAllString(s.read("shared.conf"), ""))
		s.restart(s.all(), func(int) {})
		return
	}
	key := s.accounts[name]
	s.restart(s.all(), func(i int) {
		s.edit(i, `(?m)^.*`+key+`.*$`, "")
		for _, file := range natstest.Must(filepath.Glob(filepath.Join(s.machines[i].store, "*", key+".jwt")))(s.t) {
			natstest.OK(s.t, os.Remove(file))
		}
	})
}

// deleteDurable deletes the durable of the agent carol in a stream.
func (s *brokenSpace) deleteDurable(stream string) {
	account := slices.IndexFunc(s.streams, func(configs []jetstream.StreamConfig) bool {
		return slices.ContainsFunc(configs, func(c jetstream.StreamConfig) bool { return c.Name == stream })
	})
	store := natstest.Must(s.jetStream(s.admin(account)).Stream(s.t.Context(), stream))(s.t)
	for name := range store.ConsumerNames(s.t.Context()).Name() {
		if strings.Contains(name, "-carol-") {
			natstest.OK(s.t, store.DeleteConsumer(s.t.Context(), name))
		}
	}
}

// awaitExpiry returns when the credentials of all listed users have expired.
func (s *brokenSpace) awaitExpiry() {
	var last int64
	for _, file := range natstest.Must(filepath.Glob(s.path("creds", "*.creds")))(s.t) {
		token := natstest.Must(jwt.ParseDecoratedJWT(natstest.Must(os.ReadFile(file))(s.t)))(s.t)
		last = max(last, natstest.Must(jwt.DecodeUserClaims(token))(s.t).Expires)
	}
	natstest.Until(s.t, "the expiry of the listed users", func() bool { return time.Now().Unix() > last })
}

// grow writes enough to a stream that it needs a new file. Open files do not mind their permissions.
func (s *brokenSpace) grow() {
	stream := s.stream()
	for !s.takesAnyMessage(stream.StreamConfig) {
		stream = s.stream()
	}
	js := s.jetStream(s.admin(stream.account))
	ctx, cancel := context.WithTimeout(s.t.Context(), clientPatience)
	defer cancel()
	for i := range 160 {
		if _, err := js.Publish(ctx, subjectIn(stream.StreamConfig, fmt.Sprint("g", i)), make([]byte, 60_000)); err != nil {
			return
		}
	}
}
