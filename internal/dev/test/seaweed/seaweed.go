// Package seaweed gives a test a real S3 store: SeaweedFS on loopback. It needs weed in PATH, which make conda installs.
package seaweed

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// Start runs a store with one bucket until stop is called or the test ends. env has the variables of AWS that lead to it.
func Start(t testing.TB, bucket string) (env []string, stop func()) {
	secret := rand.Text()
	address, stop := launch(t, secret)
	client := natstest.Must(minio.New(address, &minio.Options{Creds: credentials.NewStaticV4("test", secret, ""), MaxRetries: 1}))(t)
	natstest.Await(t, func() string {
		if err := client.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}); err != nil {
			return "the bucket: " + err.Error()
		}
		return ""
	})
	return []string{"AWS_ENDPOINT_URL=http://" + address, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=" + secret}, stop
}

// Setup is how to run a store.
type Setup struct {
	Args    []string // of weed
	Address string   // of S3
	Sockets []string // SeaweedFS hard-codes these paths, and leaves them behind
}

// Configure prepares dir as the working directory of a store, whose access key "test" has the given secret.
func Configure(t testing.TB, dir, secret string) Setup {
	ports := natstest.FreePorts(t, 8)
	natstest.OK(t, os.WriteFile(filepath.Join(dir, "s3.json"), fmt.Appendf(nil,
		`{"identities": [{"name": "test", "credentials": [{"accessKey": "test", "secretKey": %q}], "actions": ["Admin"]}]}`, secret), 0o600))
	s := Setup{Address: fmt.Sprintf("127.0.0.1:%d", ports[0])}
	s.Args = strings.Fields("server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.peers=none " +
		"-master.volumeSizeLimitMB=64 -volume.max=32 -volume.minFreeSpace=0 -filer.localSocket=filer.sock " +
		"-s3 -s3.config=s3.json -s3.iam=false -s3.port.iceberg=0 -s3.localSocket=s3.sock")
	for i, name := range []string{"s3", "master", "volume", "filer"} {
		s.Args = append(s.Args, fmt.Sprintf("-%s.port=%d", name, ports[2*i]), fmt.Sprintf("-%s.port.grpc=%d", name, ports[2*i+1]))
		s.Sockets = append(s.Sockets, fmt.Sprintf("/tmp/seaweedfs-%s-grpc-%d.sock", name, ports[2*i+1]))
	}
	return s
}

func launch(t testing.TB, secret string) (address string, stop func()) {
	dir := t.TempDir()
	setup := Configure(t, dir, secret)
	for _, socket := range setup.Sockets {
		t.Cleanup(func() { os.Remove(socket) })
	}
	var log bytes.Buffer
	cmd := exec.Command("weed", setup.Args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, []string{"HOME=" + dir, "TMPDIR=" + dir}, &log, &log
	natstest.OK(t, cmd.Start())
	stop = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	t.Cleanup(func() {
		stop()
		if t.Failed() {
			t.Logf("the end of the log of weed:\n%s", log.Bytes()[max(0, log.Len()-1000):])
		}
	})
	return setup.Address, stop
}
