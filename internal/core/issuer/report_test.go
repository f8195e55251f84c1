package issuer

import (
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/nats/census"
)

func TestFrozen(t *testing.T) {
	const beacon = beaconPrefix + " web=1"
	for _, tt := range []struct {
		name string
		conn census.Connection
		want bool
	}{
		{"it beats", census.Connection{Client: beacon, Sent: 9, Idle: BeatInterval}, false},
		{"it is as late as a login may be", census.Connection{Client: beacon, Sent: 9, Idle: beatTimeout}, false},
		{"it is later", census.Connection{Client: beacon, Sent: 9, Idle: beatTimeout + time.Millisecond}, true},
		{"an earlier release never beats", census.Connection{Client: beacon, Idle: time.Hour}, false},
		{"the connection for logins may be idle", census.Connection{Client: ServiceName, Sent: 9, Idle: time.Hour}, false},
	} {
		in, is := readBeacon(tt.conn)
		if got := is && in.frozen(); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.name, got, tt.want)
		}
	}
}
