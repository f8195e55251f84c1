package inventory

import (
	"cmp"
	"fmt"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

// This file works out the configuration that the official Helm chart, from version 1, makes of its values.

const hintRender = "audit what Helm renders: helm template nats nats/nats -f FILE | cotalctl audit -"

// Helm takes any other file for values that change nothing, and would render the chart's defaults.
const (
	hintRelease   = "audit what is installed: helm get manifest RELEASE | cotalctl audit -"
	hintHelmfile  = "audit what it renders: helmfile template | cotalctl audit -"
	hintKustomize = "audit what it renders: kustomize build --enable-helm | cotalctl audit -"
)

// chartPorts has the listeners of the chart and their default ports.
var chartPorts = map[string]string{"leafnodes": "7422", "websocket": "8080", "mqtt": "1883", "cluster": "6222", "gateway": "7222"}

// readRelease reads a Flux or k3s release, or an Argo application, of the chart.
func (d *deployment) readRelease(object *value) error {
	spec := cmp.Or(object.get("spec", "template", "spec"), object.get("spec"))
	for _, release := range append(spec.get("sources").list(), cmp.Or(spec.get("source"), spec)) {
		chart := cmp.Or(release.get("chart", "spec", "chart"), release.get("chart"), release.get("chartRef", "name")).text()
		from := cmp.Or(release.get("chart", "spec", "sourceRef", "name"), release.get("repoURL"), release.get("repo")).text()
		version := cmp.Or(release.get("chart", "spec", "version"), release.get("targetRevision"), release.get("version")).text()
		ofNATS := path.Base(chart) == "nats"
		if ofNATS && hasOtherValues(from+chart, version) {
			d.skipRelease(release, hintRelease)
			continue
		}
		helm := cmp.Or(release.get("helm"), release)
		values := cmp.Or(helm.get("valuesObject"), helm.get("values"), helm.get("valuesContent"), object.block())
		if values.fields == nil { // a text
			docs, err := decodeYAML(&file{name: d.file.name, text: []byte(values.text())})
			if err != nil && ofNATS {
				return &problem.Problem{Pos: values.at, What: "the values of this release cannot be read as YAML", Hint: hintRelease}
			}
			parsed := append(docs, values.block())[0]
			parsed.walk(func(v *value) { v.at = d.place(values, v.at) })
			values = parsed
		}
		values.walk(func(v *value) { // Flux and plug-ins of Argo fill in ${NAME}
			if strings.Contains(v.text(), "${") {
				text, known := substitute(v.text())
				v.node = v.scalar(map[bool]string{true: text, false: "<< " + text + " >>"}[known]).node
			}
		})
		more := cmp.Or(helm.get("valuesFrom"), helm.get("valueFiles"), helm.get("parameters"), helm.get("set"), helm.get("valuesSecrets"),
			changingServer(helm.get("postRenderers")))
		before := len(d.servers)
		if !ofNATS {
			values = valuesIn(values, strings.Contains(chart, "nats"))
		}
		if err := d.readValues(values, more != nil, layer{}); err != nil {
			return err
		}
		if more != nil && len(d.servers) > before {
			d.partial = append(d.partial, &problem.Problem{Pos: more.at, What: "the release takes more values from here, and they were not read", Hint: hintRelease})
		}
	}
	return nil
}

// serverParts matches the parts of a rendered chart that decide which configuration the server reads.
var serverParts = lazy.Regexp(`ConfigMap|nats\.conf|\b(?:args|command|volumes|volumeMounts)\b`)

// changingServer returns some patches if they mention those parts, or else nil.
func changingServer(patches *value) (found *value) {
	if patches == nil {
		return nil
	}
	patches.walk(func(v *value) {
		if slices.ContainsFunc(append(sorted.Keys(v.entries()), v.text()), serverParts().MatchString) {
			found = patches
		}
	})
	return found
}

// skipRelease notes a server that is not checked, because its chart has other values than the official one.
func (d *deployment) skipRelease(release *value, hint string) {
	d.elsewhere = append(d.elsewhere, &problem.Problem{Pos: release.at, Hint: hint,
		What: "this release was not checked: only the values of the official nats chart, from version 1, can be read"})
}

// hasOtherValues reports whether a chart named nats is Bitnami's, or the official one before version 1.
func hasOtherValues(source, version string) bool {
	return strings.Contains(source, "bitnami") || strings.HasPrefix(strings.TrimLeft(version, "^~>=v "), "0.")
}

// readListed reads the releases of the chart in a helmfile, or in the helmCharts of a kustomization. It audits only values that stand in the
// file, and says so if there are more.
func (d *deployment) readListed(releases *value, hint string) error {
	for _, release := range releases.list() {
		chart, installed := cmp.Or(release.get("chart"), release.get("name")).text(), release.get("installed")
		if path.Base(chart) != "nats" || installed.text() == "false" {
			continue
		}
		if hasOtherValues(release.get("repo").text()+chart, release.get("version").text()) {
			d.skipRelease(release, hint)
			continue
		}
		values := release.block()
		more := cmp.Or(release.get("set"), release.get("secrets"), release.get("valuesTemplate"), release.get("inherit"), release.get("valuesFile"),
			release.get("additionalValuesFiles"))
		values.merge(release.get("valuesInline"))
		for _, part := range release.get("values").list() {
			if part.fields == nil { // the name of a file
				more = cmp.Or(more, part)
			}
			values.merge(part)
		}
		templated := false
		values.walk(func(v *value) { templated = templated || strings.Contains(v.text(), "{{") })
		if templated {
			values, more = release.block(), release
		}
		if more != nil {
			d.partial = append(d.partial, &problem.Problem{Pos: more.at, What: "the release takes values from here that were not read", Hint: hint})
		}
		if more != nil && len(values.fields) == 0 {
			continue
		}
		if err := d.readValues(values, more != nil, layer{}); err != nil {
			return err
		}
	}
	return nil
}

// areValues reports whether a map has values that only the chart has. Where it is likely, any section of the chart's config will do.
func areValues(v *value, likely bool) bool {
	config, known := v.get("config"), 0
	for key, section := range config.entries() {
		ofChart := chartPorts[key] != "" || slices.Contains([]string{"jetstream", "nats", "monitor", "resolver", "profiling"}, key)
		if ofChart && cmp.Or(section.get("enabled"), section.get("tls"), section.get("merge"), section.get("routeURLs")) != nil ||
			key == "merge" || key == "patch" || key == "serverNamePrefix" {
			known++
		}
	}
	telling := config.get("jetstream", "enabled") != nil || config.get("nats", "tls") != nil || config.get("cluster", "routeURLs") != nil ||
		config.get("leafnodes") != nil || config.get("resolver", "enabled") != nil ||
		slices.ContainsFunc(sorted.Keys(config.get("merge").entries()), func(key string) bool {
			return natsKey().MatchString(key) || strings.HasSuffix(key, "$include")
		})
	return v.get("natsBox") != nil && v.get("nats") == nil || known > 0 && likely || telling && 2*known >= len(config.fields)
}

// valuesIn returns the values of the chart in a map, which may be those of a chart that depends on it, or nil.
func valuesIn(v *value, likely bool) *value {
	if sub := v.get("nats"); areValues(sub, true) && (sub.get("enabled") == nil || sub.get("enabled").on()) {
		return sub
	} else if areValues(v, likely) {
		return v
	}
	return nil
}

// readValues adds the server of some values, if there are any.
func (d *deployment) readValues(values *value, partial bool, of layer) error {
	if values == nil {
		return nil
	}
	c := &chart{values: values}
	c.write(c.config())
	flags, data := c.flags(), values.get("configMap", "merge", "data")
	if replaced := cmp.Or(data.get("nats.conf"), values.get("configMap", "patch")); replaced.text() != "" || replaced.list() != nil {
		c.fail(replaced, "this changes the finished configuration")
	}
	if c.err != nil {
		return c.err
	}
	env := map[string]string{"SERVER_NAME": values.get("config", "serverNamePrefix").text() + anyPod}
	for name, v := range values.get("container", "env").entries() {
		if v = cmp.Or(v.get("value"), v.get()); v != nil && v.fields == nil { // a map with valueFrom names a Secret
			env[name] = v.text()
		}
	}
	includes := d.includesOf(values)
	place := func(at problem.Pos) problem.Pos {
		if real, included := includes.position(at); included {
			return real
		}
		return c.lines[min(max(at.Line, 1), len(c.lines))-1]
	}
	conf, err := natsconf.Load(natsconf.Options{Flags: flags, Env: knownIn(env), Place: place, Read: includes.read}, "values", []byte(c.text.String()))
	if err == nil {
		d.servers = append(d.servers, loadedConf{Config: conf, name: "server", named: true, partial: partial, ofChart: true, layer: of})
	}
	return err
}

// chart turns values into the text of a configuration.
type chart struct {
	values *value
	text   strings.Builder
	lines  []problem.Pos // where each line of text comes from
	err    error
}

func (c *chart) fail(at *value, what string) {
	c.err = cmp.Or[error](c.err, &problem.Problem{Pos: at.at, What: "Helm values: " + what, Hint: hintRender})
}

// flags returns the server's command line, which must still name the chart's configuration.
func (c *chart) flags() *natsconf.Flags {
	container := c.values.get("container")
	for _, op := range container.get("patch").list() {
		if target := op.get("path").text(); strings.HasPrefix(target, "/args") || strings.HasPrefix(target, "/command") {
			c.fail(op, "this changes the server's command line")
		}
	}
	c.checkPod(c.values.get("podTemplate"))
	c.checkPod(c.values.get("statefulSet"), "spec", "template")
	command, args := container.get("merge", "command"), container.get("merge", "args")
	if command == nil && args == nil {
		return &natsconf.Flags{}
	}
	flags := serverFlags("nats", false, command, args)
	if flags == nil || flags.Config != "/etc/nats-config/nats.conf" {
		c.fail(cmp.Or(command, args), "this changes the server's command line")
	}
	return flags
}

// ofServer matches the paths in a pod that hold the server's command line, or the volume with its configuration.
var ofServer = lazy.Regexp(`^(?:/spec(?:/containers(?:/0(?:/(?:args|command)\b.*)?)?|/volumes(?:/0\b.*)?)?)?$`)

// checkPod fails if the merge or the patch of a section replaces those. pod leads from the section's object to the pod.
func (c *chart) checkPod(section *value, pod ...string) {
	const what = "this changes how the server is started"
	prefix := path.Join(append([]string{"/"}, pod...)...)
	for _, op := range section.get("patch").list() {
		rest, inPod := strings.CutPrefix(op.get("path").text(), strings.TrimSuffix(prefix, "/"))
		if inPod && ofServer().MatchString(rest) {
			c.fail(op, what)
		}
	}
	if containers := section.get("merge").get(pod...).get("spec", "containers"); containers != nil {
		c.fail(containers, what)
	}
}

func (c *chart) config() *value {
	v := cmp.Or(c.values.get("config"), c.values.block())
	or := func(otherwise string, path ...string) string { return cmp.Or(v.get(path...).text(), otherwise) }
	top := v.block("server_name", "<< $SERVER_NAME >>", "port", or("4222", "nats", "port"))
	c.addTLS(top, "nats")
	if monitor := v.get("monitor", "enabled"); monitor == nil || monitor.on() {
		top.set(map[bool]string{false: "http_port", true: "https_port"}[v.get("monitor", "tls", "enabled").on()], v.scalar(or("8222", "monitor", "port")))
	}
	for _, kind := range append(sorted.Keys(chartPorts), "jetstream", "resolver") {
		section := v.get(kind)
		if !section.get("enabled").on() {
			continue
		}
		block := section.block("port", or(chartPorts[kind], kind, "port"))
		switch c.addTLS(block, kind); kind {
		case "jetstream":
			block = section.block("store_dir", or("/data", kind, "fileStore", "dir"))
		case "resolver":
			block = section.block("dir", or("/data/resolver", kind, "dir"))
		case "websocket":
			if block.get("tls") == nil {
				block.set("no_tls", section.scalar("true"))
			}
		case "gateway":
			block.set("name", section.scalar("nats"))
		case "cluster":
			addRoutes(block, section)
		}
		top.set(kind, c.amend(block, section))
	}
	return c.amend(top, v)
}

func (c *chart) addTLS(block *value, kind string) {
	v, ca := c.values.get("config", kind, "tls"), c.values.get("tlsCA")
	if !v.get("enabled").on() {
		return
	}
	tls := v.block()
	if dir := cmp.Or(v.get("dir").text(), "/etc/nats-certs/"+kind); v.get("secretName").text() != "" {
		tls = v.block("cert_file", path.Join(dir, cmp.Or(v.get("cert").text(), "tls.crt")), "key_file", path.Join(dir, cmp.Or(v.get("key").text(), "tls.key")))
	}
	if ca.get("enabled").on() && ca.get("configMapName").text()+ca.get("secretName").text() != "" {
		tls.set("ca_file", v.scalar(path.Join(cmp.Or(ca.get("dir").text(), "/etc/nats-ca-cert"), cmp.Or(ca.get("key").text(), "ca.crt"))))
	}
	block.set("tls", c.amend(tls, v))
}

// addRoutes adds a route to each replica. It stops at a number that no release has.
func addRoutes(block, section *value) {
	route := url.URL{Scheme: "nats"}
	if urls := section.get("routeURLs"); urls.get("user").text() != "" && urls.get("password").text() != "" {
		route.User = url.UserPassword(urls.get("user").text(), urls.get("password").text())
		block.set("authorization", urls.block())
		for _, key := range []string{"user", "password"} {
			urls.get(key).node.Style = yaml.DoubleQuotedStyle
			block.get("authorization").set(key, urls.get(key))
		}
	}
	block.set("name", section.scalar("nats"))
	routes := &value{node: &yaml.Node{Kind: yaml.SequenceNode}, at: section.at}
	replicas, _ := strconv.Atoi(section.get("replicas").text())
	for i := range min(cmp.Or(replicas, 3), 99) {
		route.Host = fmt.Sprintf("nats-%d.nats-headless:%s", i, block.get("port").text())
		routes.items = append(routes.items, section.scalar(route.String()))
	}
	block.set("routes", routes)
}

// amend applies the merge and the patch of a section to the block that the chart makes of it.
func (c *chart) amend(block, section *value) *value {
	block.merge(section.get("merge"))
	for _, op := range section.get("patch").list() {
		if !block.patch(op) {
			c.fail(op, "this patch cannot be applied without Helm")
		}
	}
	return block
}

var unquoted = lazy.Regexp(`^<<\s+(.*?)\s+>>$`)

// write writes the entries of a block or list in the chart's order, one on each line.
func (c *chart) write(parent *value) {
	for _, key := range sorted.Keys(parent.fields) {
		switch v := parent.fields[key]; {
		case strings.HasPrefix(key, "$tplYaml"):
			c.fail(v, key+" needs Helm")
		case strings.HasSuffix(key, "$include"):
			c.line(v, "include "+natsconf.Literal(v.text())+";")
		default:
			c.entry(natsconf.Literal(key)+": ", v)
		}
	}
	for _, v := range parent.items {
		c.entry("", v)
	}
}

func (c *chart) entry(key string, v *value) {
	text := v.text()
	_, notNumber := strconv.ParseFloat(text, 64)
	boolean := yaml11[strings.ToLower(text)]
	switch m := unquoted().FindStringSubmatch(text); {
	case v.node.Kind != yaml.ScalarNode:
		brackets := map[bool]string{true: "{}", false: "[]"}[v.fields != nil]
		c.line(v, key+brackets[:1])
		c.write(v)
		c.line(v, brackets[1:])
	case m != nil:
		c.line(v, key+m[1])
	case v.get() == nil:
		c.line(v, key+"null")
	case v.node.Style == 0 && (boolean != "" || notNumber == nil):
		c.line(v, key+cmp.Or(boolean, text))
	default:
		c.line(v, key+natsconf.Literal(text))
	}
}

func (c *chart) line(v *value, text string) {
	fmt.Fprintln(&c.text, text)
	c.lines = append(c.lines, v.at)
}
