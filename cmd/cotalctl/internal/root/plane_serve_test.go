//go:build integration && unix

package root_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

// TestPlanePage runs docs/plane.md and compares the output that it shows. nats.go stands in for the nats command.
func TestPlanePage(t *testing.T) {
	s := rig.NewPlaneShell(t)
	page, err := os.ReadFile("../../../../docs/plane.md")
	s.OK(err)
	sso, err := local.Start()
	s.OK(err)
	defer sso.Close()
	token, err := sso.Sign(sso.Keycloak("carol", nil, time.Now(), time.Hour))
	s.OK(errors.Join(err, os.WriteFile(filepath.Join(s.Work, "carol.oidc"), []byte(token), 0o600)))
	var carol *nats.Conn
	var chat *nats.Subscription
	for _, step := range regexp.MustCompile("(?m)^\\$ (.*)\n((?:[^$`].*\n)*)").FindAllStringSubmatch(string(page), -1) {
		line := strings.NewReplacer("https://sso.example.com", sso.URL, "http://127.0.0.1:4280", s.Exchange).Replace(step[1])
		switch words := strings.Fields(line); {
		case strings.Contains(line, " sub "):
			carol = s.Online("carol.token")
			chat, err = carol.SubscribeSync(strings.Trim(words[len(words)-2], "'"))
			s.OK(errors.Join(err, carol.Flush()))
		case words[0] == "nats":
			s.OK(s.Online(words[2]).Publish(words[4], nil))
			_, err = chat.NextMsg(rig.Patience)
			s.OK(err)
		case strings.HasSuffix(line, "&"):
			s.Service(strings.TrimSuffix(line, "&"))
		default:
			out := s.Ends(s.Start(line), 3*strings.Count(line, "# exit 3"), "")
			if !regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(step[2]), "…", `\S+`)).MatchString(out + "\n") {
				t.Errorf("%s:\n%s\nwant\n%s", line, out, step[2])
			}
		}
	}
	s.LockedOut(carol, "carol.token")
	s.Online("alice.creds")
	s.Online("bob.token")
}

func TestPlaneKilled(t *testing.T) {
	s := rig.NewPlaneShell(t)
	s.Run("cotalctl provision space main")
	broker := s.Service("cotalctl broker run")
	evictor := s.Service("cotalctl plane evictor")
	plane := s.Service("cotalctl plane serve")
	s.Ends(s.Start("cotalctl plane serve --exchange 127.0.0.1:0"), 3, "another plane")
	s.Service("cotalctl callout serve .cotal/spaces/main/plane/logins.yaml --keys .cotal/spaces/main/plane/keys.json")
	same, show := "cotalctl plane serve --public-url "+s.Exchange, func() string { return s.Run("cotalctl principal show") }
	for _, name := range []string{"ann", "ben", "eva"} {
		s.Run("cotalctl principal activate " + name + " --secret-out secret -o " + name + ".creds")
		s.Run("cotalctl principal token secret --sentinel-out sentinel.creds -o " + name + ".token --plane " + s.Exchange)
	}
	for _, c := range []struct{ name, operation, end string }{{"ann", "takeover --op move", `active +\w+ +2`}, {"ben", "retire", "retired"}} {
		byFile := s.Online(c.name + ".creds")
		byLogin := s.Online(c.name + ".token")
		line := "cotalctl principal " + c.operation + " " + c.name
		s.OK(evictor.Process.Signal(syscall.SIGSTOP)) // keeps the operation unfinished
		asked := s.Start(line)
		s.Await("unfinished", show)
		s.OK(plane.Process.Kill())
		s.Ends(asked, 1, "the outcome is unknown")
		s.Ends(s.Start(line), 1, "no plane answers")
		s.Online("eva.token") // through the second callout
		s.OK(evictor.Process.Signal(syscall.SIGCONT))
		plane = s.Service(same)
		s.Await(c.name+" +"+c.end, show)
		s.LockedOut(byFile, c.name+".creds")
		s.LockedOut(byLogin, c.name+".token")
		s.Ends(s.Start(line), 0, "is already")
	}
	s.OK(plane.Process.Signal(syscall.SIGTERM))
	s.Ends(plane, 0, "")
	s.OK(evictor.Process.Kill()) // after a clean stop, the next plane needs no evictor
	plane = s.Service(same)
	s.OK(broker.Process.Kill())
	s.Await(`"msg":"restarting"`, plane.Output)
	s.OK(plane.Process.Signal(syscall.SIGTERM))
	s.Ends(plane, 0, "")
}

func TestPlaneNewSigningKey(t *testing.T) {
	s := rig.NewPlaneShell(t)
	s.Run("cotalctl provision space main")
	s.Service("cotalctl broker run")
	plane := s.Service("cotalctl plane serve")
	s.Run("cotalctl principal activate ann -o old.creds --secret-out secret")
	old := s.Online("old.creds")
	s.Run("cotalctl rotate signing-key")
	s.OK(plane.Process.Signal(syscall.SIGTERM))
	s.Ends(plane, 0, "")
	s.Service("cotalctl plane serve")
	s.Run("cotalctl principal activate ann -o ann.creds")
	s.Run("cotalctl rotate signing-key --remove-old")
	s.Run("cotalctl principal token secret --sentinel-out sentinel.creds -o ann.token --plane " + s.Exchange)
	s.Online("ann.token")
	s.Online("ann.creds")
	s.LockedOut(old, "old.creds")
}

func TestPlaneDamagedFiles(t *testing.T) {
	const folder = ".cotal/spaces/main/plane"
	const repair = "cotalctl callout provision " + folder + "/logins.yaml --out " + folder + " --dir .cotal"
	s := rig.NewPlaneShell(t)
	s.Run("cotalctl provision space main")
	s.Service("cotalctl broker run")
	plane := s.Service("cotalctl plane serve")
	s.Run("cotalctl principal activate ann --secret-out secret")
	for _, c := range []struct{ file, repair string }{{"sentinel.creds", repair}, {"keys.json", repair + " --rotate"}} {
		s.OK(plane.Process.Signal(syscall.SIGTERM))
		s.Ends(plane, 0, "")
		path := filepath.Join(s.Work, folder, c.file)
		s.OK(os.Truncate(path, 70))
		s.Ends(s.Start("cotalctl plane serve --exchange 127.0.0.1:0"), 1, c.repair)
		if c.file == "keys.json" {
			s.OK(os.Remove(path))
		}
		s.Run(c.repair + " --yes")
		plane = s.Service("cotalctl plane serve")
		s.Run("cotalctl principal token secret --sentinel-out sentinel.creds -o ann.token --plane " + s.Exchange)
		s.Online("ann.token")
	}
}
