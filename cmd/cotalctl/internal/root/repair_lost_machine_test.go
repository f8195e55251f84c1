//go:build integration && clients && unix

package root_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// TestLostMachineIsReplaced loses a server, its store and the working copy of the services. It then does only what the doctor says.
func TestLostMachineIsReplaced(t *testing.T) {
	s := rig.NewPlaneShell(t)
	s.Run("cotalctl provision space main")
	plan := spaceservers.Plan(t, natstest.Must(keydir.Open(filepath.Join(s.Work, ".cotal")))(t), 3)
	plan.Processes = true
	names := map[string]string{"n1": "n1", "n2": "n2", "n3": "n3"} // by place
	stores := map[string]string{}
	plan.Config = func(at natstest.Place, store string) string {
		stores[at.Name] = store
		return s.Run(fmt.Sprintf("cotalctl broker config --listen %s --name %s --store '%s' 2>/dev/null", at.Address(), names[at.Name], store))
	}
	servers := natstest.StartServers(t, plan)
	s.Run("cotalctl provision space main --replicas 3 --servers 3 --remember --server " + servers.URL())
	s.Service("cotalctl plane evictor")
	s.Service("cotalctl plane serve")
	working := s.Start("cotalctl services serve")
	s.Await(`"msg":"working"`, working.Output)
	standby := s.Start("cotalctl services serve")
	s.Await(`"msg":"waiting"`, standby.Output)

	agents := []string{"ann", "ben", "eva", "ida"}
	for _, name := range append([]string{"sam"}, agents...) {
		s.Run("cotalctl principal activate " + name + " -o " + name + ".creds")
	}
	listeners := map[string]rig.ShellJob{}
	listen := func(names []string) {
		for _, name := range names {
			listeners[name] = s.Start("cotalctl agent --creds " + name + ".creds")
			s.Await(name+" hears", listeners[name].Output)
		}
	}
	tell := func(text string) {
		for _, name := range agents {
			s.Run("cotalctl say --creds sam.creds @" + name + " " + text)
		}
	}
	listen(agents[:2]) // the others are away until the end, so their messages must be kept
	tell("before the loss")
	servers.AwaitReady()
	s.Ends(s.Start("cotalctl doctor"), 0, "FIT: ")

	servers.Processes[2].Kill()
	s.OK(working.Process.Kill())
	s.OK(os.RemoveAll(stores["n3"]))
	servers.AwaitReady()
	followDoctor(s, "cotalctl doctor", 3, "FAIL D001")
	s.Await(`"msg":"working"`, standby.Output)
	servers.AwaitReady()
	tell("after the loss")
	listen(agents[2:])
	for _, name := range agents {
		for _, text := range []string{"before the loss", "after the loss"} {
			s.Await("sam: "+regexp.QuoteMeta(text), listeners[name].Output)
		}
	}
	s.Ends(s.Start("cotalctl doctor"), 3, "add a server with JetStream")

	names["n3"] = "n4"
	servers.Start(2)
	streams := func(place string) int {
		return len(natstest.Must(filepath.Glob(filepath.Join(stores[place], "jetstream", "A*", "streams", "*")))(t))
	}
	natstest.Until(t, "the new server has a copy of each stream", func() bool { return streams("n3") > 0 && streams("n3") == streams("n1") })
	servers.AwaitReady()
	s.Ends(s.Start("cotalctl doctor"), 0, "FIT: ")
}
