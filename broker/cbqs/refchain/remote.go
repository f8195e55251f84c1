package refchain

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// timeout bounds one exchange over HTTP.
const timeout = 10 * time.Second

// The errors of a Remote.
var (
	ErrOtherChain = errors.New("the location is not a reference chain")
	ErrRejected   = errors.New("the chain rejected the instruction")
)

// Remote is a client of a reference chain that is served over HTTP.
type Remote struct {
	Info // fetched by Dial and not updated
	url  string
}

// Dial connects to the reference chain at location. It returns ErrOtherChain for any other location, and contacts only loopback addresses.
func Dial(ctx context.Context, location string) (*Remote, error) {
	u, err := url.Parse(location)
	if err != nil || u.Scheme != "http" || !loopback(u.Host) {
		return nil, ErrOtherChain
	}
	r := &Remote{url: strings.TrimSuffix(location, "/")}
	switch status, body, err := r.exchange(ctx, http.MethodGet, infoPath, nil); {
	case err != nil:
		return nil, err
	case status >= http.StatusInternalServerError:
		return nil, fmt.Errorf("the chain answers %d", status)
	case status != http.StatusOK || json.Unmarshal(body, &r.Info) != nil || r.Providers == nil:
		return nil, ErrOtherChain
	}
	return r, nil
}

// Submit sends a transaction. It returns nil if the transaction took effect and ErrRejected if it did not. After any other error the
// outcome is unknown.
func (r *Remote) Submit(ctx context.Context, t Transaction) error {
	request, err := json.Marshal(submission{&t.Caller, fmt.Sprintf("0x%x", t.Payload)})
	if err != nil {
		return err
	}
	status, body, err := r.exchange(ctx, http.MethodPost, submitPath, request)
	var o outcome
	switch {
	case err != nil:
		return err
	case json.Unmarshal(body, &o) == nil && status == http.StatusOK && o.Event != "":
		return nil
	case status == http.StatusConflict:
		return fmt.Errorf("%w: %.200s", ErrRejected, o.Error)
	}
	return fmt.Errorf("the chain answers %d: %.200s", status, o.Error)
}

func (r *Remote) exchange(ctx context.Context, method, path string, body []byte) (int, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, r.url+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	client := http.Client{Timeout: timeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := client.Do(request)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, maxBodyBytes))
	return response.StatusCode, body, err
}
