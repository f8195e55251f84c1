package wire_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/wire"
)

// TestParseLink follows the grammar of §10. Each part of a login contains "hush", which no text may show.
func TestParseLink(t *testing.T) {
	t.Parallel()
	const plain, form, space = "nats://host:4222", "must have the form", "must name one space"
	for _, c := range []struct {
		name, text string
		want       wire.Link
		wantErr    string
	}{
		{name: "default port", text: "cotal://host/main", want: wire.Link{Server: plain, Space: "main"}},
		{name: "port", text: "cotal://host:5222/main", want: wire.Link{Server: "nats://host:5222", Space: "main"}},
		{name: "TLS", text: "cotals://host/main", want: wire.Link{Server: "tls://host:4222", Space: "main"}},
		{name: "scheme in capitals", text: "COTALS://host/main", want: wire.Link{Server: "tls://host:4222", Space: "main"}},
		{name: "IPv6", text: "cotal://[::1]/main", want: wire.Link{Server: "nats://[::1]:4222", Space: "main"}},
		{name: "token", text: "cotal://hush@host/main", want: wire.Link{Server: plain, Space: "main", Token: "hush"}},
		{name: "password", text: "cotal://hush1:hush2@host/main", want: wire.Link{Server: plain, Space: "main", User: "hush1", Password: "hush2"}},
		{name: "empty password", text: "cotal://hush:@host/main", want: wire.Link{Server: plain, Space: "main", User: "hush"}},
		{name: "escaped token", text: "cotal://hush%3A%40@host/main", want: wire.Link{Server: plain, Space: "main", Token: "hush:@"}},
		{name: "channel", text: "cotal://host/main?channel=a,b", want: wire.Link{Server: plain, Space: "main", Channels: []string{"a", "b"}}},
		{name: "channels", text: "cotal://host/main?channels=a,b", want: wire.Link{Server: plain, Space: "main", Channels: []string{"a", "b"}}},
		{name: "both lists", text: "cotal://host/main?channel=a,&channels=a,b.>",
			want: wire.Link{Server: plain, Space: "main", Channels: []string{"a", "b.>"}}},
		{name: "unknown parameter", text: "cotal://host/main?color=red", want: wire.Link{Server: plain, Space: "main"}},

		{name: "empty", wantErr: form},
		{name: "other scheme", text: "nats://hush@host/main", wantErr: form},
		{name: "no host", text: "cotal://hush@/main", wantErr: form},
		{name: "two hosts", text: "cotal://hush@a,b/main", wantErr: form},
		{name: "bad port", text: "cotal://hush@host:x/main", wantErr: form},
		{name: "bad escape", text: "cotal://hush%zz@host/main", wantErr: form},
		{name: "slash in the password", text: "cotal://hush1:hush2/x@host/main", wantErr: form},
		{name: "fragment", text: "cotal://hush@host/main?channel=#a", wantErr: form},
		{name: "no space", text: "cotal://hush@host", wantErr: space},
		{name: "two spaces", text: "cotal://hush@host/a/b", wantErr: space},
		{name: "slash in the token", text: "cotal://hush/hush@host/main", wantErr: space},
		{name: "bad query", text: "cotal://hush@host/main?channel=%zz", wantErr: space},
		{name: "bad channel", text: "cotal://hush@host/main?channel=a..b", wantErr: `"a..b"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got, err := wire.ParseLink(c.text)
			if (err != nil) != (c.wantErr != "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("got the error %v, want %q", err, c.wantErr)
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("the link (-want +got):\n%s", diff)
			}
			if text := fmt.Sprintf("%v %+v %#v %v", got, &got, got, err); strings.Contains(text, "hush") {
				t.Errorf("the login is shown: %s", text)
			}
		})
	}
}
