// Package client emits and consumes AEP events over HTTP (AEP-0003 §3.2, §3.3) at any endpoint, and retries where that is safe. It also
// filters and archives JSONL (§3.1), but has no WebSocket client. Start in client.go.
package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Client talks to one endpoint.
type Client struct {
	URL   string       // the base URL, without /events
	Token string       // a bearer token, or ""
	HTTP  *http.Client // nil means http.DefaultClient
	// Patience is how long to retry a failing endpoint. Zero means 30 s.
	Patience time.Duration
	// Note, if not nil, receives the first error of each series of retries, and a notice for skipped messages.
	Note func(error)
}

// Refusal is an HTTP response with a status other than 2xx.
type Refusal struct {
	Status int    `json:"-"`
	Code   string `json:"error"`
	Detail string `json:"detail"`
	Index  *int   `json:"index"` // index of the refused event in its batch, if the endpoint reports it

	retryAfter time.Duration
}

// ParseRefusal parses an error response. The body may not be JSON, if it comes from a proxy or from a TLS listener that received plain
// HTTP.
func ParseRefusal(status int, body []byte) *Refusal {
	r := &Refusal{Status: status}
	if json.Unmarshal(body, r) != nil && status == http.StatusBadRequest && bytes.Contains(body, []byte("HTTPS")) {
		r.Detail = "this port speaks TLS, so its URL begins with https://"
	}
	return r
}

// Error returns the status and the endpoint's message.
func (r *Refusal) Error() string {
	text := fmt.Sprintf("the endpoint answers %d %s", r.Status, cmp.Or(r.Code, http.StatusText(r.Status)))
	if r.Detail != "" {
		text += ": " + r.Detail
	}
	return text
}

// Final reports whether a retry would be refused too.
func (r *Refusal) Final() bool {
	return r.Status < 500 && r.Status != http.StatusTooManyRequests && r.Status != http.StatusRequestTimeout
}

// Post sends events as one batch. After a network failure or a 5xx it sends the same bytes again (§3.2 item 4).
func (c *Client) Post(ctx context.Context, events []*aep.Event) error {
	var body []byte
	for _, e := range events {
		body = append(append(body, e.Bytes()...), '\n')
	}
	again := retrier{client: c, until: time.Now().Add(c.patience())}
	for {
		err := c.post(ctx, body)
		if err == nil {
			return nil
		}
		if err := again.wait(ctx, err); err != nil {
			return err
		}
	}
}

func (c *Client) post(ctx context.Context, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, c.patience())
	defer cancel()
	response, err := c.do(ctx, http.MethodPost, "/events", body, http.Header{"Content-Type": {"application/x-ndjson"}})
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, _ = io.CopyN(io.Discard, response.Body, maxAnswer) // drain the body so that the connection is reused
	if response.StatusCode != http.StatusAccepted {
		return &Refusal{Status: response.StatusCode, Detail: "an AEP endpoint would answer 202"}
	}
	return nil
}

// maxAnswer limits the bytes read from a response, except for streams.
const maxAnswer = 4 << 10

// do sends a request. It returns a *Refusal for any status other than 2xx.
func (c *Client) do(ctx context.Context, method, path string, body []byte, header http.Header) (*http.Response, error) {
	defer retry.Mention(ctx, "the AEP endpoint")()
	request, err := http.NewRequestWithContext(ctx, method, strings.TrimSuffix(c.URL, "/")+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header = header
	header.Set("AEP-Version", aep.Version)
	if c.Token != "" {
		header.Set("Authorization", "Bearer "+c.Token)
	}
	response, err := cmp.Or(c.HTTP, http.DefaultClient).Do(request)
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return nil, fmt.Errorf("%s: %w", c.URL, failure.Err) // url.Error would print the long query
	} else if response.StatusCode/100 == 2 {
		return response, nil
	}
	defer response.Body.Close()
	answer, _ := io.ReadAll(io.LimitReader(response.Body, maxAnswer)) // after a read error, the status is enough
	refusal := ParseRefusal(response.StatusCode, answer)
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	refusal.retryAfter = time.Duration(min(seconds, 60)) * time.Second
	return nil, refusal
}

func (c *Client) patience() time.Duration { return cmp.Or(c.Patience, 30*time.Second) }

func (c *Client) note(err error) {
	if c.Note != nil {
		c.Note(err)
	}
}

const longestPause = 2 * time.Second

// retrier is the backoff state for one series of failures.
type retrier struct {
	client *Client
	until  time.Time // deadline; zero means retry forever
	pause  time.Duration
}

// wait sleeps until the next attempt. It returns an error if the caller should give up.
func (r *retrier) wait(ctx context.Context, failure error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	first := r.pause == 0
	r.pause = min(max(2*r.pause, 100*time.Millisecond), longestPause)
	pause := r.pause/2 + rand.N(r.pause/2)
	if refusal, ok := errors.AsType[*Refusal](failure); ok {
		if refusal.Final() {
			return failure
		}
		pause += refusal.retryAfter
	}
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](failure); untrusted || !r.until.IsZero() && time.Until(r.until) < pause {
		return failure
	}
	if first {
		r.client.note(fmt.Errorf("%w; trying again", failure))
	}
	return retry.Sleep(ctx, pause)
}
