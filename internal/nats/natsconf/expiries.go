package natsconf

import (
	"crypto/x509"
	"encoding/pem"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

// Expiries returns those of the certificates that a configuration names, as far as their files can be read here. All certificates of a
// chain are needed. Of several authorities only one is, so the last to expire stands for its file.
func Expiries(c *Config) (all expiry.List) {
	for n := range c.Root.All() {
		namesFile := n.Name == "cert_file" || n.Name == "ca_file"
		if !namesFile || n.Unset || n.Shadowed || n.Text() == "" {
			continue
		}
		_, text := c.readBeside(n.Text())
		list := expiry.OfCertificates(certificatesIn(text)...).Sorted()
		if n.Name == "ca_file" && len(list) > 0 {
			list = list[len(list)-1:]
		}
		for _, item := range list {
			item.Name += " in " + n.Text()
			all = slice.AppendNew(all, item)
		}
	}
	return all
}

func certificatesIn(text []byte) (all []*x509.Certificate) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		parsed, err := x509.ParseCertificate(block.Bytes)
		if err == nil { // the file may also have a key
			all = append(all, parsed)
		}
	}
	return all
}
