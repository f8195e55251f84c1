package plane

import "testing"

func TestWebCheck(t *testing.T) {
	for web, accepted := range map[Web]bool{
		{Address: "127.0.0.1:0"}:                                        true,
		{Address: "127.0.0.1:0", URL: "https://plane.test"}:             true,
		{Address: ":0", Cert: "c", Key: "k", URL: "https://plane.test"}: true,
		{Address: ":0", Cert: "c", Key: "k"}:                            false,
		{Address: ":0", URL: "https://plane.test"}:                      false,
		{Address: "plane.test:0"}:                                       false,
		{Address: "127.0.0.1:0", URL: "http://plane.test"}:              false,
	} {
		if err := web.Check(); (err == nil) != accepted {
			t.Errorf("%+v: got %v, want accepted %t", web, err, accepted)
		}
	}
}
