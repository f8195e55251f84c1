//go:build integration && unix

package processes

import (
	"strings"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

// TestPlaneComesBack takes its connections from a plane in three ways. Each time the same processes issue a credential and answer a call again.
// TestSecretOutlivesKeys does the same for up, which cannot lose its server.
func TestPlaneComesBack(t *testing.T) {
	s := rig.NewPlaneShell(t)
	s.Run("cotalctl provision space main")
	broker := s.Service("cotalctl broker run")
	jobs := []rig.ShellJob{s.Service("cotalctl plane evictor --auth-timeout 1ms"), s.Service("cotalctl plane serve"), s.Start("cotalctl services serve")}
	for _, job := range jobs {
		s.LogOnFailure(job.String(), job)
	}
	plane := jobs[1]
	s.Await(`"msg":"working"`, jobs[2].Output)
	s.Run("cotalctl endpoint add com.acme.counter next --secret-out counter.secret")
	s.Run("cotalctl principal activate ann --call com.acme.counter --secret-out ann.secret")
	jobs = append(jobs, s.ServeCounter("counter.secret"))
	ann := s.LineAgent("--creds ann.secret")
	counted := s.Count("ann.secret")

	comesBackAfter := func(event string, cause func()) {
		starts := func() int { return strings.Count(plane.Output(), `"msg":"serving"`) }
		before := starts()
		cause()
		cotaltest.Await(t, "the plane to start again after "+event, func() bool { return starts() > before })
		if n := s.Count("ann.secret"); n <= counted {
			t.Errorf("after %s the program has counted %d, want more than %d", event, n, counted)
		}
		ann.Connected()
	}
	comesBackAfter("a restart of the server", func() {
		s.OK(broker.Process.Kill())
		_ = broker.Wait()
		broker = s.Start("cotalctl broker run --listen " + strings.TrimPrefix(s.Broker, "nats://"))
	})
	s.Run("cotalctl say --creds ann.secret --plane " + s.Exchange + " @ann hello")
	ann.Hears("hello")
	if len(ann.Lines("warning")) > 0 {
		t.Errorf("a reconnect needs no warning:\n%s", ann.Output())
	}
	comesBackAfter("the removal of its signing key", func() {
		s.Run("cotalctl rotate signing-key")
		s.Run("cotalctl rotate signing-key --remove-old")
	})
	comesBackAfter("the revocation of all users", func() { s.Run("cotalctl revoke '*'") })

	s.Run("cotalctl principal retire ann") // needs the evictor
	if urls := strings.Count("\n"+plane.Output(), "\nhttp://"); urls != 1 {
		t.Errorf("the plane has printed its URL %d times, want once", urls)
	}
	for i := range jobs {
		job := jobs[len(jobs)-1-i]
		s.OK(job.Process.Signal(syscall.SIGTERM))
		s.Ends(job, 0, "")
	}
}
