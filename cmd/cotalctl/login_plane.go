package main

import (
	"context"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/access"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// ledgerResource is the bucket of Cotal's credential rows.
const ledgerResource = "auth"

// planeLedger is Cotal's plane as an [access.Plane].
type planeLedger struct {
	planeFlags
	app *app
}

func (planeLedger) ServiceProfiles() []string { return plane.ServiceProfiles() }

func (planeLedger) StaticRows(userKey string, tags []string) []login.Ref {
	for _, tag := range tags {
		if uid, ok := strings.CutPrefix(tag, "uid:"); ok {
			return []login.Ref{{Resource: ledgerResource, Key: "cred." + uid + "." + userKey}}
		}
	}
	return nil
}

func (p planeLedger) Revoke(ctx context.Context, name string, refs []login.Ref) (_ string, rows []access.Row, _ error) {
	client, err := p.client(p.app)
	if err != nil {
		return "", nil, err
	}
	in := api.LoginRevocation{Name: name}
	for _, ref := range refs {
		in.Rows = append(in.Rows, ref.Key)
	}
	out, err := api.RevokeLogin.Call(ctx, client, in)
	for _, key := range sorted.Keys(out.Rows) {
		rows = append(rows, access.Row{Ref: login.Ref{Resource: ledgerResource, Key: key}, Changed: out.Rows[key]})
	}
	return out.Principal, rows, err
}
