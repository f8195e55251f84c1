package expiry_test

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"math"
	"math/big"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/expiry"
)

const day = 24 * time.Hour

var end = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

// Each row has the time left after which the item is due, and overdue. The test tries both sides of each bound.
func TestStates(t *testing.T) {
	for _, tt := range []struct {
		kind               string
		life, due, overdue time.Duration // a life of 0 has no known start
	}{
		{expiry.Operator, 365 * day, 30 * day, 7 * day},
		{expiry.Operator, 12 * day, 30 * day, day},
		{expiry.Operator, time.Minute, 30 * day, time.Hour},
		{expiry.Operator, 0, 30 * day, 7 * day},
		{expiry.Account, 365 * day, 30 * day, 7 * day},
		{expiry.Account, time.Minute, 30 * day, time.Hour},
		{expiry.Account, -day, 30 * day, time.Hour}, // signed again after its expiry
		{expiry.Activation, 365 * day, 30 * day, 7 * day},
		{expiry.Activation, day, 30 * day, 2 * time.Hour},
		{expiry.Certificate, 365 * day, 30 * day, 7 * day},
		{expiry.Certificate, 36 * day, 12 * day, 3 * day},
		{expiry.Certificate, time.Hour, 20 * time.Minute, 5 * time.Minute},
		{expiry.Certificate, 0, 30 * day, 7 * day},
		{expiry.Credential, 360 * day, 90 * day, 90 * day},
		{expiry.Credential, time.Hour, 15 * time.Minute, 15 * time.Minute},
	} {
		item := expiry.Item{Kind: tt.kind, Until: end}
		if tt.life != 0 {
			item.From = end.Add(-tt.life)
		}
		want := map[time.Duration]expiry.State{
			tt.due: expiry.Valid, time.Second: expiry.Overdue, tt.overdue - time.Second: expiry.Overdue, 0: expiry.Expired, -day: expiry.Expired,
		}
		if tt.due > tt.overdue {
			want[tt.due-time.Second] = expiry.Due
			want[tt.overdue] = expiry.Due
		}
		got := map[time.Duration]expiry.State{}
		for left := range want {
			got[left] = item.State(end.Add(-left))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s with a life of %v, by the time left (-want +got):\n%s", tt.kind, tt.life, diff)
		}
	}
}

func TestEndOfLogins(t *testing.T) {
	all := expiry.List{
		{Kind: expiry.Credential, Until: end.Add(3 * day)},
		{Kind: expiry.Account, Until: end.Add(2 * day)},
		{Kind: expiry.Operator, Until: end.Add(day)},
		{Kind: expiry.Activation, Until: end},
	}
	for name, tt := range map[string]struct {
		list     expiry.List
		versions []string
		want     string
	}{
		"unknown servers":            {all, nil, expiry.Operator},
		"a text that is no version":  {all, []string{"nightly"}, expiry.Operator},
		"servers that enforce it":    {all, []string{"2.15.4"}, expiry.Operator},
		"one server enforces it":     {all, []string{"2.15.3", "2.15.4"}, expiry.Operator},
		"servers that ignore it":     {all, []string{"2.12.0", "2.15.3"}, expiry.Account},
		"nothing else expires":       {all[2:], []string{"2.15.3"}, ""},
		"only an activation expires": {all[3:], nil, ""},
		"nothing expires":            {nil, nil, ""},
	} {
		got, found := tt.list.EndOfLogins(tt.versions...)
		if got.Kind != tt.want || found != (tt.want != "") {
			t.Errorf("%s: got %q, %t, want %q", name, got.Kind, found, tt.want)
		}
	}
}

func TestSources(t *testing.T) {
	exporter := must.Get(nkeys.CreateAccount())
	activation := func(expires int64) string {
		c := jwt.NewActivationClaims(must.Get(exporter.PublicKey()))
		c.Expires = expires
		return must.Get(c.Encode(exporter))
	}
	account := jwt.NewAccountClaims("AKEY")
	account.Expires = end.Unix()
	account.Imports = jwt.Imports{nil, {Subject: "public"}, {Subject: "damaged", Token: "x.y.z"}, {Subject: "lasting", Token: activation(0)},
		{Subject: "prices", Token: activation(end.Add(-day).Unix())}}
	operator := jwt.NewOperatorClaims("OKEY")
	operator.Name = "acme"
	operator.Expires = end.Unix()
	certificates := expiry.OfCertificates(
		&x509.Certificate{Subject: pkix.Name{CommonName: "n1"}, DNSNames: []string{"a.test"}, NotAfter: end},
		&x509.Certificate{DNSNames: []string{"a.test", "b.test"}, NotAfter: end},
		&x509.Certificate{SerialNumber: big.NewInt(7), NotAfter: end})
	for name, tt := range map[string]struct {
		list expiry.List
		want []string
	}{
		"no operator":        {expiry.OfOperator(nil), nil},
		"no account":         {expiry.OfAccount(nil), nil},
		"a lasting operator": {expiry.OfOperator(jwt.NewOperatorClaims("OKEY")), nil},
		"an operator":        {expiry.OfOperator(operator), []string{"operator acme expires at 2030-01-01T12:00:00Z"}},
		"an account": {expiry.OfAccount(account), []string{"activation of import prices expired at 2029-12-31T12:00:00Z",
			"account AKEY expires at 2030-01-01T12:00:00Z"}},
		"certificates": {certificates, []string{"certificate n1 expires at 2030-01-01T12:00:00Z",
			"certificate a.test,b.test expires at 2030-01-01T12:00:00Z", "certificate 7 expires at 2030-01-01T12:00:00Z"}},
		"after the year 9999": {expiry.Of(expiry.Credential, "a", 0, math.MaxInt64), []string{"credential a expires at 9999-12-31T23:59:59Z"}},
		"before 1970":         {expiry.Of(expiry.Credential, "a", 0, -1), []string{"credential a expired at 1970-01-01T00:00:00Z"}},
	} {
		got := slice.Map(tt.list.Sorted(), func(i expiry.Item) string { return i.Says(end.Add(-time.Hour)) })
		if diff := cmp.Diff(tt.want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
