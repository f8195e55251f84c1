package interop

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/calloutserver"
)

// mintedLimits are limits that exceedLimits violates.
var mintedLimits = map[string]func(*jwt.UserClaims){
	"none":            func(u *jwt.UserClaims) { u.Tags.Add("user:alice", "principal:web.alice") },
	"connection type": func(u *jwt.UserClaims) { u.AllowedConnectionTypes.Add(jwt.ConnectionTypeWebsocket) },
	"source network":  func(u *jwt.UserClaims) { u.Src.Add("192.0.2.0/24") },
	"payload":         func(u *jwt.UserClaims) { u.Limits.Payload = 64 },
	"subscriptions":   func(u *jwt.UserClaims) { u.Subs = 1 },
}

// TestCalloutLimits checks the list in docs/reference/callout.md: which releases apply the limits and tags of a callout's user JWT.
func TestCalloutLimits(t *testing.T) {
	for _, version := range supported {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			program := must(binaries.Release(binaries.ServerPackage, version))(t)
			applies := !slices.Contains([]string{"2.12.0", "2.12.15", "2.14.0", "2.15.0"}, version)
			for _, operatorMode := range []bool{true, false} {
				site := calloutserver.New(operatorMode, "shop", "one", "app")
				url := serve(t, program, site.Config)
				mintLimits(t, site, url)
				for limit := range mintedLimits {
					if err, want := exceedLimits(t, site, url, limit), applies && limit != "none"; (err != nil) != want {
						t.Errorf("operator mode %t, %s: got %v, want enforced %t", operatorMode, limit, err, want)
					}
				}
				connz, err := connectAs(t, url, site.System).Request("$SYS.REQ.SERVER.PING.CONNZ", []byte(`{"auth":true}`), patience)
				if err != nil {
					t.Fatal(err)
				}
				if text := string(connz.Data); !strings.Contains(text, "web.alice") || strings.Contains(text, "user:alice") != applies {
					t.Errorf("operator mode %t: got %s, want the name, and tags %t", operatorMode, text, applies)
				}
			}
		})
	}
}

func connectAs(t *testing.T, url string, login nats.Option) *nats.Conn {
	conn, err := nats.Connect(url, login, nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

// mintLimits admits every client with the limit that its token names.
func mintLimits(t *testing.T, site *calloutserver.Setup, url string) {
	k, app := site.Keys, site.Keys.Accounts["app"]
	signer, err := nkeys.FromSeed([]byte(app.Seed))
	if err != nil {
		t.Fatal(err)
	}
	config, issuerAccount := callout.Config{SignerSeed: []byte(k.Callout.Seed), CurveSeed: []byte(k.Curve)}, ""
	if k.OperatorMode() {
		config.Account, issuerAccount = k.Callout.Account, app.Account
	}
	config.Handler = func(_ context.Context, request *jwt.AuthorizationRequest) (callout.Grant, error) {
		user := jwt.NewUserClaims(request.UserNkey)
		user.Name, user.Audience, user.IssuerAccount = "web.alice", app.Account, issuerAccount
		mintedLimits[request.ConnectOptions.Token](user)
		token, err := user.Encode(signer)
		return callout.Grant{JWT: token}, err
	}
	if _, err := callout.Start(connectAs(t, url, k.Login()), config); err != nil {
		t.Fatal(err)
	}
}

func exceedLimits(t *testing.T, site *calloutserver.Setup, url, limit string) error {
	conn, err := site.Login(url, limit, nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	if err != nil {
		return err
	}
	t.Cleanup(conn.Close)
	_, first := conn.SubscribeSync("a")
	_, second := conn.SubscribeSync("b")
	return errors.Join(first, second, conn.Publish("c", make([]byte, 65)), conn.Flush(), conn.LastError())
}
