//go:build integration && clients && linux

package team_test

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/seaweed"
)

// parts are the programs that all tests share. Each starts when a test first needs it.
var parts struct {
	sync.Mutex
	running []*exec.Cmd
	cleanup []string
}

func startPart(dir, program string, args ...string) {
	cmd := exec.Command(program, args...)
	log := must.Get(os.Create(filepath.Join(dir, program+".log")))
	defer log.Close()
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, []string{"HOME=" + dir, "TMPDIR=" + dir}, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must.OK(cmd.Start())
	parts.Lock()
	defer parts.Unlock()
	parts.running = append(parts.running, cmd)
}

func stopParts() {
	for _, cmd := range parts.running {
		_, _ = cmd.Process.Kill(), cmd.Wait()
	}
	for _, path := range parts.cleanup {
		os.Remove(path)
	}
}

// awaitPart waits until ready succeeds. The parts take up to a minute on a busy machine.
func awaitPart(t testing.TB, log string, ready func() error) {
	for began := time.Now(); ; time.Sleep(200 * time.Millisecond) {
		err := ready()
		if err == nil {
			return
		} else if time.Since(began) > 3*time.Minute {
			text, _ := os.ReadFile(log)
			t.Fatalf("%v; the end of %s:\n%s", err, log, text[max(0, len(text)-2000):])
		}
	}
}

func write(t testing.TB, path, text string) {
	t.Helper()
	natstest.OK(t, os.MkdirAll(filepath.Dir(path), 0o700))
	natstest.OK(t, os.WriteFile(path, []byte(text), 0o600))
}

// shared starts a part once.
type shared[T any] struct {
	once  sync.Once
	value *T
}

func (s *shared[T]) get(t testing.TB, start func(testing.TB) *T) *T {
	if s.once.Do(func() { s.value = start(t) }); s.value == nil {
		t.Fatal("the program did not start in another test")
	}
	return s.value
}

// s3Server is SeaweedFS with the bucket "states".
type s3Server struct {
	address, secret string
	client          *minio.Client
}

var theS3 shared[s3Server]

func s3(t testing.TB) *s3Server { return theS3.get(t, startS3) }

func (s *s3Server) env() []string {
	return []string{"AWS_ENDPOINT_URL=http://" + s.address, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=" + s.secret, "AWS_REGION=us-east-1"}
}

func startS3(t testing.TB) *s3Server {
	dir := scratch("s3")
	natstest.OK(t, os.MkdirAll(dir, 0o700))
	secret := rand.Text()
	setup := seaweed.Configure(t, dir, secret)
	parts.cleanup = append(parts.cleanup, setup.Sockets...)
	startPart(dir, "weed", setup.Args...)
	s := &s3Server{address: setup.Address, secret: secret}
	s.client = must.Get(minio.New(s.address, &minio.Options{Creds: credentials.NewStaticV4("test", s.secret, ""), MaxRetries: 1}))
	awaitPart(t, filepath.Join(dir, "weed.log"), func() error {
		_ = s.client.MakeBucket(context.Background(), "states", minio.MakeBucketOptions{}) // the write shows whether it exists
		_, err := s.client.PutObject(context.Background(), "states", "first", strings.NewReader(strings.Repeat("x", 1<<16)), 1<<16, minio.PutObjectOptions{})
		return err
	})
	return s
}

// apiServer is kube-apiserver with etcd. No other part of Kubernetes runs, so no pod does.
type apiServer struct {
	url, ca    string // ca is a path
	token      string // of an administrator
	kubeconfig string // a path
}

var theAPIServer shared[apiServer]

func kubernetes(t testing.TB) *apiServer { return theAPIServer.get(t, startKubernetes) }

// config returns a kubeconfig. user is its entry for the user, in YAML.
func (s *apiServer) config(user string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: Config\ncurrent-context: test\ncontexts: [{name: test, context: {cluster: test, user: test}}]\n"+
		"clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]\nusers: [{name: test, user: %s}]\n", s.url, s.ca, user)
}

func (s *apiServer) command(args ...string) *exec.Cmd {
	cmd := exec.Command("kubectl", args...)
	cmd.Env = []string{"HOME=" + filepath.Dir(s.kubeconfig), "KUBECONFIG=" + s.kubeconfig}
	return cmd
}

// kubectl runs as the administrator, and returns the standard output.
func (s *apiServer) kubectl(t testing.TB, args ...string) string {
	t.Helper()
	cmd := s.command(args...)
	cmd.Stderr = t.Output()
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	return string(out)
}

// namespace makes a new one, and returns its name.
func (s *apiServer) namespace(t testing.TB) string {
	name := "n" + strings.ToLower(rand.Text()[:10])
	s.kubectl(t, "create", "namespace", name)
	return name
}

func startKubernetes(t testing.TB) *apiServer {
	dir, ports := scratch("kubernetes"), natstest.FreePorts(t, 3)
	s := &apiServer{url: fmt.Sprintf("https://127.0.0.1:%d", ports[0]), ca: filepath.Join(dir, "certs", "apiserver.crt"), token: rand.Text(),
		kubeconfig: filepath.Join(dir, "kubeconfig")}
	write(t, s.kubeconfig, s.config("{token: "+s.token+"}"))
	write(t, filepath.Join(dir, "tokens"), s.token+",admin,admin,system:masters\n")
	key := x509.MarshalPKCS1PrivateKey(must.Get(rsa.GenerateKey(rand.Reader, 2048)))
	write(t, filepath.Join(dir, "accounts.key"), string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: key})))
	client, peer := fmt.Sprintf("http://127.0.0.1:%d", ports[1]), fmt.Sprintf("http://127.0.0.1:%d", ports[2])
	startPart(dir, "etcd", "--data-dir=etcd", "--listen-client-urls="+client, "--advertise-client-urls="+client, "--listen-peer-urls="+peer,
		"--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer)
	startPart(dir, "kube-apiserver", append(strings.Fields("--bind-address=127.0.0.1 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none "+
		"--cert-dir=certs --token-auth-file=tokens --authorization-mode=RBAC --service-account-key-file=accounts.key "+
		"--service-account-signing-key-file=accounts.key --service-account-issuer=https://127.0.0.1 --service-cluster-ip-range=10.0.0.0/24"),
		"--etcd-servers="+client, fmt.Sprint("--secure-port=", ports[0]))...)
	awaitPart(t, filepath.Join(dir, "kube-apiserver.log"), func() error {
		if _, err := os.Stat(s.ca); err != nil {
			return err
		}
		return s.command("get", "--raw", "/readyz").Run()
	})
	return s
}
