package connect_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const patience = natstest.Patience

// The inbox prefix is chosen from the JWT's subscribe permissions.
func TestInbox(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	for _, tt := range []struct {
		name  string
		allow []string
		file  string // the prefix for a .creds file; KEY stands for the user's key
		other string // the prefix for a context that sets none
	}{
		{"everything", nil, "_INBOX_KEY", "_INBOX"},
		{"the inbox of every client", []string{"_INBOX.>"}, "_INBOX", "_INBOX"},
		{"the same with a star", []string{"_INBOX.*"}, "_INBOX", "_INBOX"},
		{"its own", []string{"_INBOX_KEY.>"}, "_INBOX_KEY", "_INBOX_KEY"},
		{"a name", []string{"orders.>", "_INBOX_ops.>"}, "_INBOX_ops", "_INBOX_ops"},
		{"its key below another name", []string{"orders.>", "replies.KEY.>"}, "replies.KEY", "replies.KEY"},
		{"requests alone", []string{"_INBOX_ops.*.*"}, "_INBOX_ops", "_INBOX_ops"},
		{"a plain subject with its key", []string{"orders.KEY"}, "_INBOX_KEY", "_INBOX"},
		{"none", []string{"orders.>"}, "_INBOX_KEY", "_INBOX"},
	} {
		creds := s.User(t, jwt.Permissions{}, func(u *jwt.UserClaims) {
			for _, a := range tt.allow {
				u.Sub.Allow.Add(strings.ReplaceAll(a, "KEY", u.Subject))
			}
		})
		claims, err := jwt.DecodeUserClaims(creds.JWT)
		if err != nil {
			t.Fatal(err)
		}
		text, err := jwt.FormatUserConfig(creds.JWT, []byte(creds.Seed))
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "u.creds")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		file, _, err := connect.File(path)
		if err != nil {
			t.Fatal(err)
		}
		got := []string{}
		for _, opts := range [][]nats.Option{file, {nats.UserCredentials(path), connect.AllowedInbox}} {
			var o nats.Options
			for _, opt := range opts {
				if err := opt(&o); err != nil {
					t.Fatal(err)
				}
			}
			got = append(got, strings.ReplaceAll(o.InboxPrefix, claims.Subject, "KEY"))
		}
		if diff := cmp.Diff([]string{tt.file, tt.other}, got); diff != "" {
			t.Errorf("%s:\n%s", tt.name, diff)
		}
	}
}
