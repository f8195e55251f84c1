package natsconf

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Unknown is a variable or file that the configuration refers to and that is not available here.
type Unknown struct {
	At      problem.Pos
	What    string // "$NAME", or the path of a file
	Matters bool   // the value may affect logins or permissions
}

// neutralKeys lists the keys that affect neither permissions nor the validity of other values.
var neutralKeys = strings.Fields(`password token key prev_key server_name store_dir host port listen http http_port advertise
	client_advertise cluster_advertise cert_file key_file ca_file credentials pid_file log_file server_tags debug trace timeout dir
	max_mem max_file max_memory_store max_file_store max_connections`)

// accessKeys lists the keys that affect logins or permissions.
var accessKeys = strings.Fields(`authorization accounts accounts/ users permissions default_permissions publish subscribe allow deny
	allow_responses no_auth_user default_sentinel exports imports mappings cluster gateway leafnodes websocket mqtt`)

// Unknowns lists the unset variables, and the operator JWTs and certificates that cannot be read here.
func (c *Config) Unknowns() (out []Unknown) {
	for n := range c.Root.All() {
		switch {
		case n.Unset && c.isVariable(n): // listed where it is used
		case n.Unset && usualVariable().MatchString(n.Text()):
			out = append(out, Unknown{n.At, n.Text(), slices.Contains(accessKeys, n.Name)})
		case n.Unset:
			out = append(out, Unknown{n.At, "the variable of " + strings.TrimSuffix(n.Name, "/"), slices.Contains(accessKeys, n.Name)})
		case n.Text() != "" && (n.Name == "cert_file" || n.Name == "ca_file"): // private keys are never opened
			if _, data := c.readBeside(n.Text()); data == nil {
				out = append(out, Unknown{n.At, n.Text(), false})
			}
		}
	}
	for _, op := range c.Operators() {
		if op.Missing && !op.Unset {
			out = append(out, Unknown{op.At, op.Text(), false})
		}
	}
	return out
}

// isVariable reports whether n only defines a variable, and is not also a setting.
func (c *Config) isVariable(n *Node) bool { return n.Used && (n.Parent != c.Root || !KnownKey(n.Key)) }

// maxFiles bounds how many operators and certificates of one configuration are read.
const maxFiles = 32

// Operator is one of the operators that the configuration's "operator" key lists.
type Operator struct {
	*Node
	File    string // the file with the JWT; "" if the JWT is inline
	JWT     string // "" unless it is a valid operator JWT
	Missing bool   // the file or variable is not available here
}

// Operators returns the operators that the configuration trusts.
func (c *Config) Operators() (out []Operator) {
	for _, n := range c.Root.Get("operator").Items() {
		op, data := Operator{Node: n}, []byte(n.Text())
		if n.Text() != "" && !strings.HasPrefix(n.Text(), "eyJ") {
			op.File, data = c.readBeside(n.Text())
			op.Missing = data == nil
		}
		token, _ := jwt.ParseDecoratedJWT(data)
		if _, err := jwt.DecodeOperatorClaims(token); err == nil {
			op.JWT = token
		}
		out = append(out, op)
	}
	return out
}

// readBeside reads a file that the server would open relative to its working directory. It tries the current directory, then the directory
// of the configuration.
func (c *Config) readBeside(name string) (path string, data []byte) {
	for _, path := range []string{name, filepath.Join(filepath.Dir(c.path), name)} {
		data, tried := c.files[path]
		if !tried && c.read != nil && len(c.files) < 2*maxFiles {
			data, _ = c.read(path)
			data = slices.Clone(data[:min(len(data), jwt.MaxTokenSize)])
			c.files[path] = data
		}
		if data != nil {
			return path, data
		}
	}
	return "", nil
}
