package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/test/natstest"
)

func TestAEPPage(t *testing.T) { followPage(t, "aep.md") }

// followPage runs the commands of a page in an empty folder, on a free loopback port in place of the addresses shown.
// Their output must begin with what is shown, where … stands for anything.
func followPage(t *testing.T, name string) {
	t.Parallel()
	for _, program := range []string{"bash", "curl"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	page, err := docs.Files.ReadFile(name)
	natstest.OK(t, err)
	dir, url, stop, commands := t.TempDir(), "", func() {}, 0
	natstest.OK(t, natstest.WriteCertificate(dir, "127.0.0.1"))
	pageNames := strings.NewReplacer(" --listen 0.0.0.0:8787", "", "site.pem", "cert.pem", "site.key", "key.pem")
	for _, block := range regexp.MustCompile("(?ms)^```console\n(.*?)^```$").FindAllStringSubmatch(string(page), -1) {
		for _, shown := range strings.Split("\n"+strings.ReplaceAll(block[1], "\\\n", ""), "\n$ ")[1:] {
			commands++
			line, want, _ := strings.Cut(strings.TrimSpace(shown), "\n")
			var got string
			if serve, ok := strings.CutSuffix(pageNames.Replace(line), "&"); ok {
				stop()
				got, stop = serveShown(t, dir, serve+"--listen 127.0.0.1:-1")
				url = got[strings.LastIndex(got, " ")+1:]
			} else {
				got = runAtEndpoint(t, dir, url, strings.ReplaceAll(line, aepDefaultURL, url))
			}
			want = regexp.QuoteMeta(strings.ReplaceAll(want, aepDefaultURL, url))
			if !regexp.MustCompile(`(?s)\A` + strings.ReplaceAll(want, "…", ".*")).MatchString(got) {
				t.Errorf("got\n%s\nthe page shows\n%s", got, shown)
			}
		}
	}
	if commands < 7 {
		t.Errorf("got %d commands, want at least 7", commands)
	}
}

// serveShown returns the first line that a serve command prints.
func serveShown(t *testing.T, dir, line string) (ready string, stop func()) {
	t.Helper()
	cmd := exec.Command("bash", "-c", "exec "+line)
	cmd.Dir, cmd.Stderr = dir, t.Output()
	out, err := cmd.StdoutPipe()
	natstest.OK(t, err)
	natstest.OK(t, cmd.Start())
	stop = func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may have ended
		_ = cmd.Wait()
	}
	t.Cleanup(stop)
	ready, err = bufio.NewReader(out).ReadString('\n')
	natstest.OK(t, err)
	return strings.TrimSpace(ready), stop
}

// runAtEndpoint runs a command line and returns its output. For curl, it approves the request that curl waits on.
func runAtEndpoint(t *testing.T, dir, url, line string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var out strings.Builder
	cmd := exec.CommandContext(ctx, "bash", "-c", "exec "+line)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &out, t.Output()
	cmd.Env = append(os.Environ(), "AEP_URL="+url, "AEP_TOKEN=", "no_proxy=*")
	natstest.OK(t, cmd.Start())
	if strings.HasPrefix(line, "curl") {
		approveAsAdmin(t, dir, url)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return out.String()
}

// approveAsAdmin approves the first pending request with the same HTTP calls as the inbox page.
func approveAsAdmin(t *testing.T, dir, url string) {
	t.Helper()
	token, err := os.ReadFile(filepath.Join(dir, "admin.token"))
	natstest.OK(t, err)
	call := func(method, path, body string, into any) {
		request, err := http.NewRequest(method, url+"/inbox/"+path, strings.NewReader(body))
		natstest.OK(t, err)
		request.Header = http.Header{"Authorization": {"Bearer " + strings.TrimSpace(string(token))}, "Content-Type": {"application/json"}}
		response, err := http.DefaultClient.Do(request)
		natstest.OK(t, err)
		defer response.Body.Close()
		if err := json.NewDecoder(response.Body).Decode(into); err != nil || response.StatusCode/100 != 2 {
			t.Fatalf("%s: got %s, %v", path, response.Status, err)
		}
	}
	var now inbox.Now
	natstest.Await(t, func() string {
		if call("GET", "now", "", &now); len(now.Single) == 0 {
			return "the request of curl"
		}
		return ""
	})
	var request inbox.Request
	call("GET", "requests/"+now.Single[0].Key, "", &request)
	call("POST", "requests/"+request.Key+"/answer", fmt.Sprintf(`{"id":"first-tap","option":"allow","seen":%q}`, request.Seen), &inbox.Sent{})
}

// TestAEPPagesAreComplete checks that aep.md links to every page, and that serve.md names every flag of aep serve.
func TestAEPPagesAreComplete(t *testing.T) {
	entry, err := docs.Files.ReadFile("aep.md")
	natstest.OK(t, err)
	pages, err := docs.Files.ReadDir("aep")
	natstest.OK(t, err)
	for _, page := range pages {
		if !strings.Contains(string(entry), "(aep/"+page.Name()+") |") {
			t.Errorf("the table of aep.md lacks %s", page.Name())
		}
	}
	serve, err := docs.Files.ReadFile("aep/serve.md")
	natstest.OK(t, err)
	parser, err := kong.New(&aepServeCmd{}, kong.NoDefaultHelp())
	natstest.OK(t, err)
	for _, flag := range parser.Model.Flags {
		if !regexp.MustCompile("`--" + flag.Name + "[` ]").Match(serve) {
			t.Errorf("serve.md lacks --%s", flag.Name)
		}
	}
}
