//go:build integration

package doctor_test

import (
	"bytes"
	"flag"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var record = flag.Bool("record", false, "record a healthy cluster anew")

func TestRecord(t *testing.T) {
	if !*record {
		t.Skip("only with -record")
	}
	servers := natstest.StartCluster(t, 3)
	snap := gather(t, doctorUser(t, servers[0]), doctor.Options{Timeout: time.Minute, Identify: true})
	var b bytes.Buffer
	if err := snap.Write(&b); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join("testdata", "healthy.json"), b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
