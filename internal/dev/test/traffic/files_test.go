//go:build integration

package traffic_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	confFile   = "nats.conf"
	policyFile = "policy.yaml"
)

// object is a block of a configuration, a map of a policy, or a JSON object.
type object = map[string]any

// put sets a key, unless the list is empty.
func put[T any](o object, key string, list []T) {
	if len(list) > 0 {
		o[key] = list
	}
}

func toJSON(v any) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	must.OK(enc.Encode(v))
	return strings.TrimSpace(b.String())
}

// files is what the product gets to see of an estate, by file name.
type files map[string]string

// filesOf writes an estate in its form. It fails if the product refuses the policy.
func filesOf(e *estate) (files, error) {
	f := files{}
	switch e.Form {
	case asConf:
		f[confFile] = hubConf(e, false)
		if e.Template {
			f = files{"nats.conf.tmpl": strings.Replace(f[confFile], "4222", "{{ .Port }}", 1)}
		}
		if e.Leaf != nil {
			f["leaf.conf"] = leafConf(e, false, leafPort)
		}
	case asJWT:
		f[confFile] = operatorConf(e, false)
		for _, l := range jwtLogins(e) {
			if l.id != observer {
				f[l.id+".creds"] = l.creds()
			}
		}
	}
	policy := policyOf(e)
	if !e.fitsPolicy() {
		delete(policy, "streams")
		for _, s := range streamsOf(e) {
			f[filepath.Join("streams", e.account(s.account).name(), s.name+".json")] = toJSON(with(s.config, object{"retention": "limits"}))
		}
	}
	if policy["streams"] == nil && e.Form != asPolicy && !e.Template {
		return f, nil
	}
	f[policyFile] = blockText(policy, "", 2)
	_, err := matrix.ParsePolicy(policyFile, []byte(f[policyFile]))
	return f, err
}

// blockText writes an object as YAML. Below the given depth it writes JSON.
func blockText(o object, indent string, depth int) string {
	var b strings.Builder
	for _, key := range sorted.Keys(o) {
		if inner, ok := o[key].(object); ok && depth > 1 && len(inner) > 0 {
			fmt.Fprintf(&b, "%s%s:\n%s", indent, key, blockText(inner, indent+"  ", depth-1))
		} else {
			fmt.Fprintf(&b, "%s%s: %s\n", indent, key, toJSON(o[key]))
		}
	}
	return b.String()
}

// save writes the files to a new directory.
func (f files) save(parent string) string {
	dir := must.Get(os.MkdirTemp(parent, ""))
	for name, text := range f {
		must.OK(os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		must.OK(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return dir
}

// describe prints an estate. JWTs are unreadable, so it prints what they were made from.
func describe(e *estate) string {
	f, _ := filesOf(e)
	var b strings.Builder
	for _, name := range sorted.Keys(f) {
		if e.Form != asJWT || name == policyFile || filepath.Ext(name) == ".json" {
			fmt.Fprintf(&b, "--- %s\n%s", name, f[name])
		}
	}
	if e.Form == asJWT {
		fmt.Fprintf(&b, "--- the JWTs of nats.conf and *.creds\n")
		for _, a := range e.Accounts {
			var fields any
			must.OK(json.Unmarshal([]byte(toJSON(a)), &fields))
			fmt.Fprintln(&b, toJSON(withoutEmpty(fields)))
		}
	}
	return b.String()
}

func withoutEmpty(v any) any {
	switch v := v.(type) {
	case object:
		for key, field := range v {
			if text := toJSON(withoutEmpty(field)); text == "null" || text == "false" || text == "[]" {
				delete(v, key)
			}
		}
	case []any:
		for _, item := range v {
			withoutEmpty(item)
		}
	}
	return v
}

// login is how one user connects, and what the test must know to act as that user.
type login struct {
	id      string // the same in both estates of a pair
	name    string // what who-can calls it
	account string
	profile string
	unnamed bool // no file that the product can read says what it may do

	user, token string
	key         nkeys.KeyPair

	rights    rights   // with templates not filled in; empty for the user of a policy
	inbox     string   // its private inbox prefix, if not the usual one
	consumers []string // the consumer names that its profile has
}

// setup is what the servers run. Unlike the files, it includes the observers.
type setup struct {
	estate    *estate
	conf      string
	logins    []login
	streams   []storedStream // each after the streams that it copies
	consumers []consumer     // those that a policy declares
}

type storedStream struct {
	account, name string
	config        object
}

type consumer struct {
	account, stream, name string
	config                object
}

func setupOf(e *estate, scratch string) (*setup, error) {
	switch e.Form {
	case asConf:
		return &setup{conf: hubConf(e, true), logins: confLogins(e), streams: streamsOf(e)}, nil
	case asJWT:
		return &setup{conf: operatorConf(e, true), logins: jwtLogins(e), streams: streamsOf(e)}, nil
	}
	return appliedSetup(e, scratch)
}
