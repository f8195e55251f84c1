//go:build integration && long && linux

package life_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// plane is the process of plane serve --all, which also runs the evictor and the services.
type plane struct {
	exchange, metrics  int // ports
	process            *exec.Cmd
	exited             chan struct{}
	lifecycles, grants int // the numbers so far
}

// supervisePlane waits until the plane is ready. It starts the plane only if the test has killed it, and all servers are running. In all other
// cases the plane must go on by itself.
func (w *world) supervisePlane() error {
	p := w.plane
	if p == nil {
		return nil
	}
	if p.process == nil && w.allRunning() {
		w.startPlane()
	}
	kind := "the plane does not become ready"
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); w.clock.jump(100 * time.Millisecond) {
		if p.process != nil && p.hasExited() {
			kind = "the plane exits"
			break
		}
		if !w.planeMustWork() {
			return nil
		}
		if get(p.metrics, "readyz") && w.planeAnswers() {
			return nil
		}
	}
	return fault{kind, "its log ends with:\n" + w.planeLog()}
}

func (w *world) planeLog() string { return tail(must.Get(os.ReadFile(w.path("plane.log")))) }

func (p *plane) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// planeMustWork reports whether the plane has been started, and a majority of the servers is running.
func (w *world) planeMustWork() bool {
	return w.plane.process != nil && 2*len(w.running()) > len(w.servers)
}

func (w *world) planeAnswers() bool {
	return w.command(w.programs.cotalctl, "principal", "show").Run() == nil
}

func (w *world) startPlane() {
	p := w.plane
	w.note("start cotalctl plane serve --all")
	log := must.Get(os.OpenFile(w.path("plane.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600))
	defer log.Close()
	cmd := w.command(w.programs.cotalctl, "plane", "serve", "--all", "--server", w.urls(),
		"--exchange", fmt.Sprintf("127.0.0.1:%d", p.exchange), "--metrics", fmt.Sprintf("127.0.0.1:%d", p.metrics))
	cmd.Stdout, cmd.Stderr = log, log
	must.OK(cmd.Start())
	exited := make(chan struct{})
	go func() {
		cmd.Wait()
		close(exited)
	}()
	p.process, p.exited = cmd, exited
}

// killPlane kills the plane's process, if there is one.
func (w *world) killPlane() {
	if p := w.plane; p != nil && p.process != nil {
		w.note("kill -9 the plane")
		p.process.Process.Kill()
		<-p.exited
		p.process = nil
	}
}

var errSecretRefused = errors.New("the plane refuses the secret")

// The routes of the plane that take a secret.
const (
	tokenRoute = "/v1/exchange"    // gives a login token
	fileRoute  = "/v1/credentials" // gives a credential file
)

// present sends a secret to the plane, as principal token and agent do. It returns the file, if the route gives one.
func (w *world) present(secret *credential, route string) (file string, err error) {
	url := fmt.Sprintf("http://127.0.0.1:%d/spaces/%s%s", w.plane.exchange, spaceName, route)
	request := must.Get(http.NewRequestWithContext(w.t.Context(), http.MethodPost, url, strings.NewReader("{}")))
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(secret.text))
	request.Header.Set("Content-Type", "application/json")
	client := http.Client{Timeout: time.Minute, Transport: monitoring.Transport}
	reply, err := client.Do(request)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	var body struct{ Creds, Message string }
	switch err := json.NewDecoder(reply.Body).Decode(&body); {
	case err != nil || reply.StatusCode == http.StatusOK:
		return body.Creds, err
	case reply.StatusCode < http.StatusInternalServerError:
		return "", fmt.Errorf("%w: %s", errSecretRefused, body.Message)
	}
	return "", errors.New(body.Message)
}
