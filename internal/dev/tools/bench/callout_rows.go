package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/calloutserver"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/rows"
	"github.com/cotalctl/cotalctl/internal/login/service"
)

// rowsCase names the resources that store a login's two required rows, and the profile that reads them.
type rowsCase struct {
	Reader    string
	Resources [2]string
}

// calloutMust adds the required rows to the rule in calloutLogins.
const calloutMust = `  must:
  - {resource: %s, key: "login.{preferred_username}", where: {state: active, holder: "{preferred_username}"}, until: exp}
  - {resource: %s, key: "person.{preferred_username}", where: {state: active, holder: "{preferred_username}"}}
reader: %s
`

// openRows makes the buckets and gives the service its reader. The connections end with the server.
func (s *calloutSite) openRows(product *service.Service, rules *login.Rules, reader []byte, admin nats.Option) error {
	ctx := context.Background()
	nc, err := nats.Connect(s.url, admin, nats.NoReconnect())
	if err != nil {
		return err
	}
	js, err := jetstream.New(nc)
	if err != nil {
		return err
	}
	for _, m := range rules.List[0].Must {
		kv, err := js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: m.Bucket})
		if err != nil {
			return err
		}
		s.buckets = append(s.buckets, kv)
	}
	credential, err := rows.ParseCredential(rules, reader, time.Now())
	if err != nil {
		return err
	}
	if nc, err = nats.Connect(s.url, append(credential.Options, nats.NoReconnect())...); err != nil {
		return err
	}
	return product.ReadWith(ctx, nc)
}

func (s *calloutSite) storeRows(user string) error {
	value := fmt.Appendf(nil, `{"state":"active","holder":%q,"id":%q,"source":["root"],"exp":%d}`,
		user, calloutClientID, time.Now().Add(time.Hour).UnixMilli())
	for i, kv := range s.buckets {
		if _, err := kv.Put(context.Background(), []string{"login.", "person."}[i]+user, value); err != nil {
			return err
		}
	}
	return nil
}

// clientsVariable makes the program a process of clients, which reads a clientsJob from standard input.
const clientsVariable = "BENCH_CLIENTS"

type clientsJob struct {
	URL      string
	Sentinel []byte
	Tokens   []string
	Clients  int
}

// logInFromChild runs logIn in a child process, so that this process's CPU time covers only the server and the service.
func (s *calloutSite) logInFromChild(tokens []string, clients int) (p50, rate float64, err error) {
	self, err := os.Executable()
	if err != nil {
		return 0, 0, err
	}
	job, err := json.Marshal(clientsJob{s.url, s.SentinelFile, tokens, clients})
	if err != nil {
		return 0, 0, err
	}
	cmd := exec.Command(self)
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), clientsVariable+"=1"), bytes.NewReader(job), os.Stderr
	out, err := cmd.Output()
	if err == nil {
		_, err = fmt.Sscan(string(out), &p50, &rate)
	}
	return p50, rate, err
}

func runClients(r io.Reader, w io.Writer) error {
	var job clientsJob
	if err := json.NewDecoder(r).Decode(&job); err != nil {
		return err
	}
	s := calloutSite{Site: &calloutserver.Site{Sentinel: nats.UserCredentialBytes(job.Sentinel)}, url: job.URL}
	p50, rate, err := s.logIn(job.Tokens, job.Clients)
	fmt.Fprintln(w, p50, rate)
	return err
}

func (f calloutFigures) rowsTable(b *bytes.Buffer) {
	b.WriteString("\n### With two required rows\n\n" +
		"At each login the service also reads two key-value entries from the stream leader; the constant handler reads none. The clients\n" +
		"run in a separate process, so CPU is the time that server and service spend on one login.\n\n" +
		"| profile | clients | CPU ms, constant | service | ratio (at most 1.35) | " +
		"p50 ms, constant | service | logins/s, constant | service |\n" +
		"|---|---|---|---|---|---|---|---|---|\n")
	for _, s := range f.withRows {
		ratio := "not measured"
		if s.cpu[0] > 0 {
			ratio = fmt.Sprintf("%.2f, %s", s.cpu[1]/s.cpu[0], verdict(s.cpu[1] <= 1.35*s.cpu[0]))
		}
		fmt.Fprintf(b, "| %s | %d | %.2f | %.2f | %s | %.2f | %.2f | %.0f | %.0f |\n", s.profile, s.clients, s.cpu[0], s.cpu[1], ratio,
			quantile(s.p50[0], 0.5), quantile(s.p50[1], 0.5), quantile(s.rate[0], 0.5), quantile(s.rate[1], 0.5))
	}
}
