//go:build integration

package programs

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The test binary also acts as the programs that the tests start. The first variable names its role, the second a file that gets a line for
// each start.
const roleVariable, startsVariable = "TEST_ROLE", "TEST_STARTS"

const floodBytes = 8 << 20

func TestMain(m *testing.M) {
	role := os.Getenv(roleVariable)
	if role == "" {
		os.Exit(m.Run())
	}
	if starts, err := os.OpenFile(os.Getenv(startsVariable), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600); err == nil {
		fmt.Fprintln(starts, os.Getpid())
	}
	switch role {
	case "crash":
		file, _ := creds.Parse(check(os.ReadFile(os.Getenv(CredsVariable))))
		fmt.Println("cannot use", file.Users[0].Seed)
		os.Exit(3)
	case "mute":
		signal.Ignore(syscall.SIGTERM)
		time.Sleep(time.Minute)
	case "absent":
		time.Sleep(time.Minute)
	case "parent":
		check(listed("mute", "mute", os.Getenv(startsVariable)).launch(nil, io.Discard))
		time.Sleep(time.Minute)
	case "agent":
		playAgent(check(cotal.Connect("", cotal.CredentialsFile(os.Getenv(CredsVariable)))))
	case "instance":
		playInstance(check(cotal.Connect("", cotal.CredentialsFile(os.Getenv(CredsVariable)))))
	}
}

func check[T any](v T, err error) T {
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	return v
}

// playAgent executes the commands on its input.
func playAgent(c *cotal.Conn) {
	fmt.Print("forgotten\x1b[2Jhello\n")
	check(0, c.SetStatus(context.Background(), cotal.Idle, ""))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch word, rest, _ := strings.Cut(lines.Text(), " "); word {
		case "exit":
			os.Exit(check(strconv.Atoi(rest)))
		case "file":
			fmt.Printf("%s\n", os.Getenv(CredsVariable))
		case "flood":
			check(os.Stdout.Write(bytes.Repeat([]byte("x"), floodBytes)))
			check(0, os.WriteFile(rest, nil, 0o600))
		case "stop":
			manager := check(c.Endpoint(context.Background(), ep.Manager))
			fmt.Println("stop:", manager.Call(context.Background(), ep.StopCommand, nil, nil, cotal.OnSelf()))
		default:
			fmt.Println("echo", lines.Text())
		}
	}
}

func playInstance(c *cotal.Conn) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	s := check(c.Serve(ctx, nil))
	s.Handle("epoch", func(_ context.Context, r *cotal.Request) (any, error) {
		if string(r.Args) == `{"crash":true}` {
			os.Exit(3)
		}
		return map[string]uint64{"epoch": s.Self.Epoch}, nil
	})
	check(0, s.Run(ctx))
}
