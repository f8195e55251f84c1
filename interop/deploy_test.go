package interop

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/coreos/go-systemd/v22/unit"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	strictjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// deployPage reads the examples under "Deploy" in docs/services.md.
type deployPage struct{ *testing.T }

// deployed is how an example runs the service.
type deployed struct {
	args   []string
	files  []string // files that the process can see
	probes []string // HTTP paths
}

func (p deployPage) check(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p deployPage) want(what string, ok bool) {
	p.Helper()
	if !ok {
		p.Fatal("want " + what)
	}
}

func (p deployPage) block(language string) string {
	data, err := os.ReadFile("../docs/services.md")
	p.check(err)
	_, section, _ := strings.Cut(string(data), "\n### Deploy\n")
	section, _, _ = strings.Cut(section, "\n##")
	blocks := regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(section, -1)
	p.want("one block of "+language, len(blocks) == 1)
	return blocks[0][1]
}

// unitDirectives are from systemd.directives(7). The parser accepts any name.
var unitDirectives = map[string]string{
	"Unit": "Description Wants After StartLimitIntervalSec",
	"Service": "Type LoadCredential ExecStart ExecReload Restart RestartSec TimeoutStopSec DynamicUser ProtectHome PrivateDevices " +
		"CapabilityBoundingSet RestrictAddressFamilies",
	"Install": "WantedBy",
}

func (p deployPage) systemd() deployed {
	options, err := unit.DeserializeOptions(strings.NewReader(p.block("ini")))
	p.check(err)
	values := map[string]string{}
	for _, o := range options {
		_, twice := values[o.Name]
		p.want("a known directive, once: "+o.String(), !twice && slices.Contains(strings.Fields(unitDirectives[o.Section]), o.Name))
		values[o.Name] = o.Value
	}
	credential, _, _ := strings.Cut(values["LoadCredential"], ":")
	return deployed{args: strings.Fields(strings.ReplaceAll(values["ExecStart"], "\\\n", " "))[1:],
		files: []string{"/etc/cotalctl/logins.yaml", "/etc/cotalctl/shop.yaml", "${CREDENTIALS_DIRECTORY}/" + credential}}
}

// decode returns an error for each unknown field, as the Kubernetes API server does.
func (p deployPage) decode(document string, into any) []error {
	data, err := yaml.YAMLToJSONStrict([]byte(document))
	p.check(err)
	unknown, err := strictjson.UnmarshalStrict(data, into)
	p.check(err)
	return unknown
}

func (p deployPage) kubernetes() deployed {
	var d appsv1.Deployment
	var budget policyv1.PodDisruptionBudget
	documents := strings.Split(p.block("yaml"), "---\n")
	p.want("two documents", len(documents) == 2)
	unknown := append(p.decode(documents[0], &d), p.decode(documents[1], &budget)...)
	p.want(fmt.Sprint("no unknown field, got ", unknown), len(unknown) == 0)
	p.want("a typo to be found", len(p.decode("spec: {Replicas: 2}", new(appsv1.Deployment))) == 1)
	p.want("the kinds", d.GroupVersionKind() == appsv1.SchemeGroupVersion.WithKind("Deployment") &&
		budget.GroupVersionKind() == policyv1.SchemeGroupVersion.WithKind("PodDisruptionBudget"))
	pod := d.Spec.Template
	p.want("selectors of the pod", maps.Equal(d.Spec.Selector.MatchLabels, pod.Labels) &&
		maps.Equal(budget.Spec.Selector.MatchLabels, pod.Labels))
	c := pod.Spec.Containers[0]
	p.want("--metrics on the port", slices.Contains(c.Args, fmt.Sprint("--metrics=:", c.Ports[0].ContainerPort)))
	out := deployed{args: c.Args}
	for _, probe := range []*corev1.Probe{c.ReadinessProbe, c.LivenessProbe} {
		p.want("probes on the port", probe.HTTPGet.Port.StrVal == c.Ports[0].Name)
		out.probes = append(out.probes, probe.HTTPGet.Path)
	}
	for i, mount := range c.VolumeMounts {
		p.want("a volume "+mount.Name, pod.Spec.Volumes[i].Name == mount.Name)
		out.files = append(out.files, p.mounted(pod.Spec.Volumes[i], mount.MountPath)...)
	}
	return out
}

// mounted returns the files that the page's kubectl commands put into a volume.
func (p deployPage) mounted(v corev1.Volume, dir string) (files []string) {
	var object string
	if v.Secret != nil {
		object = "secret generic " + v.Secret.SecretName
	} else {
		object = "configmap " + v.ConfigMap.Name
	}
	for _, file := range strings.Split(regexp.MustCompile(object+" .*").FindString(p.block("sh")), " --from-file=")[1:] {
		files = append(files, dir+"/"+filepath.Base(file))
	}
	return files
}

// local returns the command line with the test's own files and addresses.
func (p deployPage) local(d deployed, url string) (args []string) {
	for _, arg := range d.args {
		at := strings.Index(arg, "=") + 1
		flag, value := arg[:at], arg[at:]
		switch {
		case flag == "--server=":
			value = url
		case flag == "--metrics=":
			value = "127.0.0.1:0"
		case strings.Contains(value, "/"):
			p.want("a file at "+value, slices.Contains(d.files, value))
			value = strings.Replace(filepath.Base(value), "keys.json", "callout/keys.json", 1)
		}
		args = append(args, flag+value)
	}
	return args
}

// TestDeployPage decodes the unit and the manifest, and runs their command lines against a broker.
func TestDeployPage(t *testing.T) {
	page, program := deployPage{t}, must(binaries.Cotalctl())(t)
	const token = "a-static-bearer-of-alice-0123456789abcdef"
	p := newProduct(t, programs{product: program})
	shop, err := os.ReadFile("../examples/shop.yaml")
	page.check(err)
	for name, text := range map[string]string{"shop.yaml": string(shop), "token": token, "logins.yaml": fmt.Sprintf(`logins: shop
issuers: {local: {bearers: [{name: alice, sha256: "%x"}]}}
connection: {connId: "{connect.user}"}
rules: [{id: WEB, issuer: local, profile: web, params: {user: "{sub}"}}]`, sha256.Sum256([]byte(token)))} {
		page.check(os.WriteFile(filepath.Join(p.home, name), []byte(text), 0o600))
	}
	p.must(t, "apply", "shop.yaml", "--yes")
	p.must(t, "callout", "provision", "logins.yaml", "--yes")
	url, stop := p.broker(t)
	defer stop()
	page.run(p, page.systemd(), url)
	page.run(p, page.kubernetes(), url)
}

func (p deployPage) run(product *product, d deployed, url string) {
	var log natstest.Log
	cmd := product.command(p.Context(), p.local(d, url)...)
	cmd.Stderr = &log
	p.check(cmd.Start())
	log.Await(p.T, `"msg":"ready"`)
	address := regexp.MustCompile(`"metrics":"([^"]+)"`).FindStringSubmatch(log.String())[1]
	for _, path := range append(d.probes, "/metrics") {
		response, err := http.Get("http://" + address + path)
		p.check(err)
		p.check(response.Body.Close())
		p.want("200 from "+path, response.StatusCode == http.StatusOK)
	}
	p.check(cmd.Process.Signal(syscall.SIGHUP))
	log.Await(p.T, `"msg":"reloaded"`)
	p.Log(product.must(p.T, "callout", "verify", "logins.yaml", "--token-file", "token"))
	p.check(cmd.Process.Signal(syscall.SIGTERM))
	p.check(cmd.Wait())
}
