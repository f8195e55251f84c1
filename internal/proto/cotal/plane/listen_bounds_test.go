//go:build integration

package plane

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// honestWait is shorter than the time after which the exchange drops an idle connection.
const honestWait = 5 * time.Second

func sendRaw(t *testing.T, address, text string) net.Conn {
	conn := natstest.Must(net.Dial("tcp", address))(t)
	t.Cleanup(func() { conn.Close() })
	natstest.OK(t, conn.SetDeadline(time.Now().Add(honestWait)))
	natstest.Must(io.WriteString(conn, text))(t)
	return conn
}

func TestExchangeIsBounded(t *testing.T) {
	r := newRig(t, "split")
	secret := r.agent("bot").Secret
	services := natstest.Must(api.ServicesSecret.Call(t.Context(), r.admin, api.Done{}))(t)
	t.Run("alone", func(t *testing.T) { testBounds(t, r.URL(), secret, services) })

	config := r.config
	natstest.OK(t, r.stop())
	config.Shared = natstest.Must(Share(config.Web, config.Log, func(err error) { t.Error(err) }))(t)
	t.Cleanup(config.Shared.Close)
	r.start(config)
	t.Run("shared", func(t *testing.T) { testBounds(t, r.URL(), secret, services) })
}

func testBounds(t *testing.T, url, secret, services string) {
	address, _, _ := strings.Cut(strings.TrimPrefix(url, "http://"), "/")
	head := func(route, token string, length int) string {
		if token != "" {
			token = "Authorization: Bearer " + token + "\r\n"
		}
		return fmt.Sprintf("POST %s%s HTTP/1.1\r\nHost: %s\r\n%sContent-Length: %d\r\n\r\n", spacePath("main"), route, address, token, length)
	}
	login, join := string(api.Exchange), string(api.JoinServices)
	for _, c := range []struct {
		name, route, token string
		length, sent       int
		want               string
	}{
		{"login at the limit", login, secret, smallBody, smallBody, ""},
		{"login above the limit", login, secret, smallBody + 1, smallBody + 1, api.BadRequest},
		{"login that is not read", login, secret, api.MaxRequest, 2, api.BadRequest},
		{"no caller at the limit", join, "", smallBody, smallBody, api.Unauthenticated},
		{"no caller, not read", join, "", api.MaxRequest, 2, api.BadRequest},
		{"large request of a holder", join, services, api.MaxRequest, api.MaxRequest, ""},
	} {
		conn := sendRaw(t, address, head(c.route, c.token, c.length)+"{"+strings.Repeat(" ", c.sent-2)+"}")
		response, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		var got api.Error
		natstest.OK(t, json.NewDecoder(response.Body).Decode(&got))
		if diff := cmp.Diff(c.want, got.Code); diff != "" {
			t.Errorf("%s: %s (-want +got):\n%s", c.name, got.Message, diff)
		}
	}
	for name, sent := range map[string]string{
		"silent":        "",
		"half a header": "POST " + login + " HTTP/1.1\r\nHo",
		"half a body":   head(login, "", 9) + "{",
	} {
		t.Run(name, func(t *testing.T) {
			for range 1000 {
				sendRaw(t, address, sent)
			}
			ctx, cancel := context.WithTimeout(t.Context(), honestWait)
			defer cancel()
			natstest.Must(api.Exchange.Call(ctx, natstest.Must(api.Holder(url, secret, nil))(t), api.Login{}))(t)
		})
	}
}
