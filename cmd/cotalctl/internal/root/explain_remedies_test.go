//go:build integration

package root_test

import (
	"cmp"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestExplainRemedies runs scripts that cause a fault in a space, do what explain or apply prints, and then use a real client.
func TestExplainRemedies(t *testing.T) {
	t.Parallel()
	params := rig.LiveParams(t, rig.ScriptsDir+"/remedies")
	params.Cmds["follow"] = followAdvice
	params.Cmds["launch"] = launchAdvice
	params.Cmds["client"] = plainClient
	params.Cmds["expired"] = awaitExpiry
	params.Cmds["dropstream"] = dropStream
	testscript.Run(t, params)
}

// advisedCommand returns the command in a file that begins with the given words. The further arguments are pairs of a placeholder and its value.
func advisedCommand(ts *testscript.TestScript, file string, args []string) string {
	m := regexp.MustCompile(`(?m)(cotalctl ` + args[0] + `\b.*?)(?:, |; |$)`).FindStringSubmatch(ts.ReadFile(file))
	if m == nil {
		ts.Fatalf("%s has no command cotalctl %s", file, args[0])
	}
	line := strings.NewReplacer(args[1:]...).Replace(m[1])
	ts.Logf("%s", line)
	return line
}

// follow WORDS [PLACEHOLDER VALUE]…: run the command of the last output in a shell.
func followAdvice(ts *testscript.TestScript, _ bool, args []string) {
	ts.Check(ts.Exec("sh", "-c", advisedCommand(ts, "stdout", args)))
}

// launch JOB WORDS [PLACEHOLDER VALUE]…: start the command of the last output as a job.
func launchAdvice(ts *testscript.TestScript, _ bool, args []string) {
	rig.StartJob(ts, ts.MkAbs(args[0]), exec.Command("sh", "-c", "exec "+advisedCommand(ts, "stdout", args[1:])))
}

func dialWithFile(ts *testscript.TestScript, file string) (*nats.Conn, error) {
	return nats.Connect(ts.Getenv("URL"), nats.UserCredentials(ts.MkAbs(file)), nats.Timeout(rig.Patience), nats.NoReconnect(), connect.Quiet())
}

// [!] client FILE pub|sub SUBJECT: use a subject at $URL. The server's refusal goes to $ERROR.
func plainClient(ts *testscript.TestScript, neg bool, args []string) {
	nc, err := dialWithFile(ts, args[0])
	ts.Check(err)
	defer nc.Close()
	if args[1] == "pub" {
		err = nc.Publish(args[2], nil)
	} else {
		_, err = nc.SubscribeSync(args[2])
	}
	err = cmp.Or(err, nc.FlushTimeout(rig.Patience), nc.LastError())
	if (err != nil) != neg {
		ts.Fatalf("got %v, want a refusal: %t", err, neg)
	}
	ts.Setenv("ERROR", fmt.Sprint(err))
}

// expired FILE: wait until $URL refuses a credential. The refusal goes to $ERROR.
func awaitExpiry(ts *testscript.TestScript, _ bool, args []string) {
	natstest.Until(ts.Value("T").(testing.TB), "the credential expires", func() bool {
		nc, err := dialWithFile(ts, args[0])
		nc.Close()
		ts.Setenv("ERROR", fmt.Sprint(err))
		return errors.Is(err, nats.ErrAuthorization)
	})
}

// dropstream SPACE STREAM: delete a stream of the space's first account at $URL.
func dropStream(ts *testscript.TestScript, _ bool, args []string) {
	t := ts.Value("T").(testing.TB)
	d := natstest.Must(keydir.Open(ts.MkAbs(".cotal")))(t)
	accounts := natstest.Must(d.AccountIDs(args[0]))(t)
	ts.Check(rig.Admin(t, d, ts.Getenv("URL"), args[0], accounts[0]).DeleteStream(args[1]))
}
