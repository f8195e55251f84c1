package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/whocan"
)

const (
	storeUsers, storeAccounts = 12, 3

	whoStoreTarget, whoFleetTarget = 0.1, 5.0 // upper limits in seconds
)

// whoCan asks who can read a stream and writes the text. Files is the number of readers.
func whoCan(cfg audit.Config, dir, stream string) (r result, err error) {
	cfg.Unnamed = true
	s, err := input.Open(cfg, dir)
	if err != nil {
		return r, err
	}
	q, err := whocan.Parse("read", stream)
	if err != nil {
		return r, err
	}
	q.NoRows = true
	holders, err := whocan.Can(s, q)
	if err != nil {
		return r, err
	}
	r.Files, r.Errors = len(holders.Holders), len(holders.Partial)
	holders.Write(textfmt.Screen{Writer: (*byteCount)(&r.Text)}, false)
	return r, nil
}

// writeStore writes a store as nsc lays it out. Half of its users read INVOICES.
func writeStore(dir string) (failed error) {
	write := func(kind nkeys.PrefixByte, signer nkeys.KeyPair, c jwt.Claims, folder, name string) nkeys.KeyPair {
		key, err := nkeys.CreatePair(kind)
		if failed = errors.Join(failed, err); failed != nil {
			return nil
		}
		if signer == nil {
			signer = key
		}
		c.Claims().Name = name
		c.Claims().Subject, failed = key.PublicKey()
		token, err := c.Encode(signer)
		failed = errors.Join(failed, err, os.MkdirAll(folder, 0o700), os.WriteFile(filepath.Join(folder, name+".jwt"), []byte(token), 0o600))
		return key
	}
	operator := write(nkeys.PrefixByteOperator, nil, jwt.NewOperatorClaims("-"), dir, filepath.Base(dir))
	for i := range storeAccounts {
		name, claims := fmt.Sprint("A", i), jwt.NewAccountClaims("-")
		claims.Limits.DiskStorage = jwt.NoLimit
		folder := filepath.Join(dir, "accounts", name)
		account := write(nkeys.PrefixByteAccount, operator, claims, folder, name)
		for n := range storeUsers / storeAccounts {
			user := jwt.NewUserClaims("-")
			user.Pub.Allow.Add("$JS.API.CONSUMER.CREATE." + []string{"INVOICES", "ORDERS"}[n%2] + ".>")
			user.Sub.Allow.Add(fmt.Sprintf("_INBOX_%d.>", n))
			write(nkeys.PrefixByteUser, account, user, filepath.Join(folder, "users"), fmt.Sprint("user", n))
		}
	}
	return failed
}

func (f auditFigures) whoCanTable(b *bytes.Buffer) {
	b.WriteString("\nThe next table runs `who-can read STREAM` and writes the answer as text.\n\n| input | CPU, s | target: less than | |\n|---|---:|---:|---|\n")
	row := func(name string, r result, target float64) {
		fmt.Fprintf(b, "| %s | %.3f | %g | **%s** |\n", name, r.time(), target, verdict(r.time() > 0 && r.time() < target))
	}
	row(fmt.Sprintf("an nsc store of %d users in %d accounts, half of whom can read the stream", storeUsers, storeAccounts), middle(f.whoStore), whoStoreTarget)
	row(fmt.Sprintf("%d user JWTs that all allow reading the stream", f.all), middle(f.whoFleet), whoFleetTarget)
}
