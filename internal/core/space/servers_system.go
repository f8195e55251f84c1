package space

import (
	"cmp"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
)

// OldPusher returns the connection of the push credential that "rotate system" replaces. The channel closes with the connection, which shows that
// the old key is no longer trusted. The results are nil if there is no connection, or if a killed run has already replaced the credential.
func OldPusher(v *Servers) (*nats.Conn, chan struct{}, error) {
	if v.Primary.Pusher == nil {
		return nil, nil, nil
	}
	path, err := SystemCreds(v.Dir, v.contract, contract.RolePushClaims)
	if err != nil {
		return nil, nil, err
	}
	used, err := credential.Credential(cmp.Or(v.Req.Creds, path))
	if err != nil {
		return nil, nil, err
	}
	newSigningKey, err := v.Dir.SystemNext()
	if err != nil || used.Issuer == newSigningKey {
		return nil, nil, err
	}
	old, closed := v.Primary.Pusher, make(chan struct{})
	old.SetClosedHandler(func(*nats.Conn) { close(closed) })
	return old, closed, nil
}

// NewPusher tests the new push credential on every named server, and then switches all links to the new credentials.
func NewPusher(v *Servers) error {
	path, err := v.Dir.StagedCreds(v.contract.Roles[contract.RolePushClaims])
	if err != nil {
		return err
	}
	for _, url := range v.MemberURLs() {
		nc, err := v.at(url).systemFile(path)
		if err != nil {
			return err
		}
		nc.Close()
	}
	if !v.External() {
		return nil
	}
	doctorPath, err := v.Dir.StagedCreds(v.contract.Roles[contract.RoleDoctor])
	for _, l := range v.writer.Links { // the servers close the old connections
		if err == nil {
			l.Pusher, err = v.at(l.URL).systemFile(path)
		}
		if err == nil {
			l.Doctor, err = v.at(l.URL).systemFile(doctorPath)
		}
	}
	return err
}
