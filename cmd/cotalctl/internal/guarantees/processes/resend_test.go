//go:build integration && unix

package processes

import (
	"context"
	"regexp"
	"strings"
	"testing"
)

// TestResendAfterAStall follows the hint of say. The leader has the message, and cannot commit it in time.
func TestResendAfterAStall(t *testing.T) {
	t.Parallel()
	c := newCotalSpace(t, setup{servers: 3})
	c.startPlane()
	c.Run("cotalctl principal activate ann --channel team -o ann.creds")
	c.gatherLeaders()
	say := "cotalctl say --creds ann.creds --server " + c.servers[0].URL() + " team "
	for _, follower := range c.servers[1:] {
		follower.Freeze()
	}
	said := c.Ends(c.Start(say+"only-once --timeout 6s"), 1, "(outcome unknown)")
	for _, follower := range c.servers[1:] {
		follower.Thaw()
	}
	resend := regexp.MustCompile(`--resend \w+`).FindString(said)
	for range 2 {
		c.eventually(func(context.Context) error { return c.Start(say + "only-once " + resend).Wait() })
	}
	if got := strings.Count(strings.Join(c.messagesOf("CHAT_main")(), "\n"), "only-once"); got != 1 {
		t.Errorf("the message is stored %d times after %q, want once", got, resend)
	}
}
